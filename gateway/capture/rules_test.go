package capture

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func TestScopeErrorsNameTheAnnotation(t *testing.T) {
	for _, c := range [][3]string{
		{AnnotationInclude, "everything", `"everything" is neither "all" nor a CIDR`},
		{AnnotationInclude, "10.0.0.0/33", "10.0.0.0/33"},
		{AnnotationInclude, "::ffff:10.0.0.0/104", "CIDR"},
		{AnnotationServiceCIDRs, "fe80::1%eth0", "CIDR"},
		{AnnotationExclude, "80,65536", `"65536" is neither a port nor a CIDR`},
		{AnnotationExclude, "all", "port"},
		{AnnotationExclude, strings.Repeat("80,", 101), "the limit is 100"},
	} {
		_, err := ScopeOf(map[string]string{c[0]: c[1]})
		if text := fmt.Sprint(err); !strings.Contains(text, c[0]+":") || !strings.Contains(text, c[2]) {
			t.Errorf("%s: %s gives %v", c[0], c[1], err)
		}
	}
}

func TestParsePodIPsRefuses(t *testing.T) {
	for _, list := range []string{"", "$(POD_IPS)", "0.0.0.0", "127.0.0.1", "10.0.0.1,10.0.0.2", "10.0.0.1/24", "10.0.0.1,::ffff:10.0.0.1"} {
		if got, err := ParsePodIPs(list); err == nil {
			t.Errorf("%q gives %v", list, got)
		}
	}
}

// FuzzScope checks that the init container's flags give the scope that the DaemonSet reads from the annotations.
func FuzzScope(f *testing.F) {
	f.Add("all", "5432, 10.1.2.3/16\nfd00::1")
	f.Add("203.0.113.9,", "")
	f.Fuzz(func(t *testing.T, include, exclude string) {
		want, err := ScopeOf(map[string]string{AnnotationInclude: include, AnnotationExclude: exclude})
		if err != nil {
			return
		}
		var got Scope
		for _, arg := range want.Args() {
			flag, list, _ := strings.Cut(arg, "=")
			if err := map[string]func(string) error{"--include": got.AddIncluded, "--exclude": got.AddExcluded}[flag](list); err != nil {
				t.Fatal(err)
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%v became %v", want, got)
		}
	})
}

package gatewayapi

import (
	"reflect"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/hanse-mesh/hanse/api/policy"
)

func TestSessionsOfEveryVersionAreRead(t *testing.T) {
	read := func(session string) policy.RouteObjectRule {
		var rule any
		if err := yaml.Unmarshal([]byte("sessionPersistence: {"+session+"}"), &rule); err != nil {
			t.Fatal(err)
		}
		translateSession(rule)
		o := policy.RouteObject{Kind: policy.KindHTTPRoute}
		o.AddRule(rule)
		return o.Rules[0]
	}
	for newer, older := range map[string]string{
		"type: Cookie, cookie: {path: /}":     "type: Cookie",
		"type: Header, header: {name: x-one}": "type: Header, sessionName: x-one",
		"absoluteTimeout: 1h, cookie: {name: one, path: /, lifetimeType: Permanent}": "absoluteTimeout: 1h, " +
			"sessionName: one, cookieConfig: {lifetimeType: Permanent}",
	} {
		if got, want := read(newer), read(older); want.Invalid != "" || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", newer, got, want)
		}
	}
	if got := read("cookie: {path: /cart}").Invalid; !strings.Contains(got, "sessionPersistence.cookie") {
		t.Errorf("a cookie's path gives %q", got)
	}
}

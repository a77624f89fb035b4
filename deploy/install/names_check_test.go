package install

import (
	"errors"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/hanse-mesh/hanse/deploy/helm"
)

// The pod that asks is like those of the name server, so that it is let in where they are, and is gone afterwards.
func TestAPodAsksForNames(t *testing.T) {
	l := newLab(t)
	if err := l.CheckNames(t.Context()); err != nil {
		t.Errorf("without a name server: %v", err)
	}
	l.install(t, values())
	status := map[string]any{"phase": "Succeeded"}
	var asked *unstructured.Unstructured
	l.Changed = func(o *unstructured.Unstructured) {
		if o.GetKind() == "Pod" {
			asked = o.DeepCopy()
			o.Object["status"] = status
		}
	}
	if err := l.CheckNames(t.Context()); err != nil {
		t.Error(err)
	}
	text, err := asked.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"dns","check","--wait=180s"`, `"runAsNonRoot":true`, `"allowPrivilegeEscalation":false`} {
		if !strings.Contains(string(text), want) {
			t.Errorf("%s is missing in %s", want, text)
		}
	}
	status = map[string]any{"phase": "Failed", "containerStatuses": []any{map[string]any{
		"name": "check", "state": map[string]any{"terminated": map[string]any{"exitCode": int64(1), "message": "hanse: it knows no such names\n"}},
	}}}
	if err := l.CheckNames(t.Context()); !errors.Is(err, ErrNames) || !strings.HasSuffix(err.Error(), ": it knows no such names") {
		t.Errorf("got %v", err)
	}
	if l.Get("v1", "pods", helm.Namespace, checkPod) != nil {
		t.Error("the pod is still there")
	}
}

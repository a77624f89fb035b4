// Package gitopstest owns, for tests, the health that Flux and Argo CD report for a Kubernetes object.
package gitopstest

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/fluxcd/cli-utils/pkg/kstatus/status"
	lua "github.com/yuin/gopher-lua"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

// Flux returns the result of Flux's kstatus library as "STATUS: MESSAGE".
func Flux(t testing.TB, object *unstructured.Unstructured) string {
	t.Helper()
	result, err := status.Compute(object)
	if err != nil {
		t.Fatal(err)
	}
	return result.Status.String() + ": " + result.Message
}

// ArgoCD returns the result of the shipped health check as "STATUS: MESSAGE". As in Argo CD, the script has no string or math library.
func ArgoCD(t testing.TB, object *unstructured.Unstructured) string {
	t.Helper()
	vm := lua.NewState(lua.Options{SkipOpenLibs: true})
	defer vm.Close()
	lua.OpenBase(vm)
	vm.SetGlobal("obj", luaValue(vm, object.Object))
	if err := vm.DoString(script(t, object)); err != nil {
		t.Fatal(err)
	}
	result := vm.Get(-1)
	return vm.GetField(result, "status").String() + ": " + vm.GetField(result, "message").String()
}

func script(t testing.TB, object *unstructured.Unstructured) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repository(t), "deploy/argocd/health.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var patch corev1.ConfigMap
	if err := yaml.UnmarshalStrict(text, &patch); err != nil {
		t.Fatal(err)
	}
	key := "resource.customizations.health." + object.GroupVersionKind().Group + "_" + object.GetKind()
	if patch.Data[key] == "" {
		t.Fatalf("deploy/argocd/health.yaml lacks the key %s", key)
	}
	return patch.Data[key]
}

// repository returns the nearest directory above the test's that has a go.mod. A binary that is built with -trimpath
// does not know where its sources are.
func repository(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	t.Fatal("the test does not run in the repository")
	return ""
}

func luaValue(vm *lua.LState, value any) lua.LValue {
	table := vm.NewTable()
	switch v := value.(type) {
	case string:
		return lua.LString(v)
	case int64:
		return lua.LNumber(v)
	case float64:
		return lua.LNumber(v)
	case bool:
		return lua.LBool(v)
	case []any:
		for _, item := range v {
			table.Append(luaValue(vm, item))
		}
	case map[string]any:
		for key, item := range v {
			table.RawSetString(key, luaValue(vm, item))
		}
	default:
		return lua.LNil
	}
	return table
}

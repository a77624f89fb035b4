package mcs

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/gitopstest"
)

func TestHealthOfServiceExportsInFluxAndArgoCD(t *testing.T) {
	for name, c := range map[string]struct {
		export     LocalExport
		flux, argo string
	}{
		"exported":     {LocalExport{Export: &model.ServiceExport{}}, "Current", "Healthy"},
		"no Service":   {LocalExport{}, "InProgress", "Progressing: waiting for the Service"},
		"denied":       {LocalExport{Export: &model.ServiceExport{}, Refused: "no ExportRule"}, "InProgress", "Degraded: the federation does not allow"},
		"ExternalName": {LocalExport{Invalid: string(mcsv1beta1.ServiceExportReasonInvalidServiceType)}, "InProgress", "Degraded"},
	} {
		c.export.Generation = 1
		u := &unstructured.Unstructured{Object: fixture.Must(runtime.DefaultUnstructuredConverter.ToUnstructured(&mcsv1beta1.ServiceExport{
			TypeMeta:   metav1.TypeMeta{APIVersion: mcsv1beta1.GroupVersion.String(), Kind: "ServiceExport"},
			ObjectMeta: metav1.ObjectMeta{Generation: 1},
			Status:     mcsv1beta1.ServiceExportStatus{Conditions: exportConditions("eu", c.export, nil, metav1.NewTime(start))},
		}))}
		if flux, argo := gitopstest.Flux(t, u), gitopstest.ArgoCD(t, u); !strings.HasPrefix(flux, c.flux) || !strings.HasPrefix(argo, c.argo) {
			t.Errorf("%s: %q and %q, want %q and %q", name, flux, argo, c.flux, c.argo)
		}
	}
}

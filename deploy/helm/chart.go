// Package helm owns the Helm chart of what Hanse runs in a Kubernetes cluster, and renders it without Helm.
package helm

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/common"
	commonutil "helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/loader/archive"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"
	"helm.sh/helm/v4/pkg/engine"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

// Release and Namespace are what an installation is called and where it is: one per cluster.
const (
	Release   = "hanse"
	Namespace = "hanse-system"
)

// CaptureNamespace is the namespace of the DaemonSet, the only privileged part.
const CaptureNamespace = "hanse-capture"

// folder is where the chart lies.
const folder = "hanse"

// all: Go would leave out files that begin with "_" or ".".
//
//go:embed all:hanse
var files embed.FS

// ErrValues is the error for values that do not fit the chart's schema, or the cluster.
var ErrValues = errors.New("these chart values cannot be used")

// Options are what a rendering depends on besides the chart.
type Options struct {
	// Values are laid over the chart's own, and checked by its schema.
	Values map[string]any
	// Manager is the value of the label app.kubernetes.io/managed-by; Helm's own name if empty.
	Manager string
	// KubeVersion is the cluster's version, for example "v1.36.3".
	KubeVersion string
	// APIs are what the cluster serves beyond what every supported one does, in the form "GROUP/VERSION/KIND".
	APIs []string
}

// Render returns the chart's objects, CRDs excepted, in the order in which they are to be created. It is safe for concurrent use.
func Render(o Options) ([]*unstructured.Unstructured, error) {
	c, err := load()
	if err != nil {
		return nil, err
	}
	texts, err := render(c, o)
	if err != nil {
		return nil, err
	}
	return parseAll(texts)
}

// Injection returns the settings of sidecars that the chart derives from values, as JSON.
func Injection(values map[string]any) ([]byte, error) {
	c, err := load()
	if err != nil {
		return nil, err
	}
	const name = "templates/injection.json"
	c.Templates = slices.DeleteFunc(c.Templates, func(f *common.File) bool { return path.Ext(f.Name) != ".tpl" })
	c.Templates = append(c.Templates, &common.File{Name: name, Data: []byte(`{{ include "hanse.injection" . }}`)})
	// No setting depends on the version, so any supported one will do.
	texts, err := render(c, Options{Values: values, KubeVersion: strings.TrimPrefix(c.Metadata.KubeVersion, ">=")})
	return []byte(texts[path.Join(folder, name)]), err
}

// render returns the text of each template.
func render(c *chart.Chart, o Options) (map[string]string, error) {
	version, err := common.ParseKubeVersion(o.KubeVersion)
	if err != nil {
		return nil, fmt.Errorf("the Kubernetes version %q: %w", o.KubeVersion, err)
	}
	if !chartutil.IsCompatibleRange(c.Metadata.KubeVersion, version.Version) {
		return nil, fmt.Errorf("this is Kubernetes %s, but Hanse requires %s", o.KubeVersion, strings.TrimSuffix(c.Metadata.KubeVersion, "-0"))
	}
	capabilities := *common.DefaultCapabilities
	capabilities.KubeVersion = *version
	capabilities.APIVersions = append(slices.Clone(capabilities.APIVersions), o.APIs...)
	release := common.ReleaseOptions{Name: Release, Namespace: Namespace, Revision: 1, IsInstall: true}
	values, err := commonutil.ToRenderValues(c, o.Values, release, &capabilities)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrValues, err)
	}
	if o.Manager != "" {
		values["Release"].(map[string]any)["Service"] = o.Manager
	}
	return engine.Render(c, values)
}

// load reads the chart from the binary.
func load() (*chart.Chart, error) {
	var in []*archive.BufferedFile
	err := fs.WalkDir(files, folder, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := files.ReadFile(name)
		in = append(in, &archive.BufferedFile{Name: strings.TrimPrefix(name, folder+"/"), Data: data})
		return err
	})
	if err != nil {
		return nil, err
	}
	return loader.LoadFiles(in)
}

// parseAll reads the objects of rendered templates.
func parseAll(texts map[string]string) ([]*unstructured.Unstructured, error) {
	var out []*unstructured.Unstructured
	for name, text := range texts {
		if path.Ext(name) != ".yaml" {
			continue
		}
		objects, err := Parse(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		out = append(out, objects...)
	}
	slices.SortFunc(out, inOrder)
	return out, nil
}

// Parse reads the objects of a YAML stream; documents without content are left out.
func Parse(text string) ([]*unstructured.Unstructured, error) {
	var out []*unstructured.Unstructured
	for _, document := range strings.Split("\n"+text, "\n---") {
		var object map[string]any
		if err := yaml.UnmarshalStrict([]byte(document), &object); err != nil {
			return nil, err
		}
		if len(object) > 0 {
			out = append(out, &unstructured.Unstructured{Object: object})
		}
	}
	return out, nil
}

package apply

import (
	"context"
	"encoding/json"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	mcsv1alpha1 "sigs.k8s.io/mcs-api/pkg/apis/v1alpha1"

	"github.com/hanse-mesh/hanse/internal/kubeclient"
)

// writer is the writing part of a typed client whose objects have the type O.
type writer[O metav1.Object] interface {
	Patch(ctx context.Context, name string, t types.PatchType, body []byte, o metav1.PatchOptions, subresources ...string) (O, error)
	Delete(ctx context.Context, name string, o metav1.DeleteOptions) error
}

// writes applies and deletes the objects of one kind.
type writes struct {
	// patch applies the body to one part.
	patch  func(ctx context.Context, k objectKey, body []byte, o metav1.PatchOptions, subresources ...string) (metav1.Object, error)
	remove func(ctx context.Context, k objectKey, o metav1.DeleteOptions) error
}

// writesOf returns the writes of a typed client, given the function that makes one for a namespace.
func writesOf[O metav1.Object, C writer[O]](in func(namespace string) C) writes {
	return writes{
		patch: func(ctx context.Context, k objectKey, body []byte, o metav1.PatchOptions, sub ...string) (metav1.Object, error) {
			return in(k.namespace).Patch(ctx, k.name, types.ApplyPatchType, body, o, sub...)
		},
		remove: func(ctx context.Context, k objectKey, o metav1.DeleteOptions) error {
			return in(k.namespace).Delete(ctx, k.name, o)
		},
	}
}

// versionedWrites writes a kind of the Multi-Cluster Services API in the version in which it was last read. Bodies and results are v1beta1.
func versionedWrites(v *kubeclient.Versioned, beta, alpha writes) writes {
	return writes{
		patch: func(ctx context.Context, k objectKey, body []byte, o metav1.PatchOptions, sub ...string) (metav1.Object, error) {
			if !v.UsesAlpha() {
				return beta.patch(ctx, k, body, o, sub...)
			}
			body, err := asAlpha(body)
			if err != nil {
				return nil, err
			}
			written, err := alpha.patch(ctx, k, body, o, sub...)
			if err != nil {
				return nil, err
			}
			converted, err := v.FromAlpha(written)
			if err != nil {
				return nil, err
			}
			return meta.Accessor(converted)
		},
		remove: func(ctx context.Context, k objectKey, o metav1.DeleteOptions) error {
			if v.UsesAlpha() {
				return alpha.remove(ctx, k, o)
			}
			return beta.remove(ctx, k, o)
		},
	}
}

// asAlpha sets the apiVersion of a JSON object to v1alpha1.
func asAlpha(body []byte) ([]byte, error) {
	var fields map[string]any
	if err := json.Unmarshal(body, &fields); err != nil {
		return nil, err
	}
	fields["apiVersion"] = mcsv1alpha1.GroupVersion.String()
	return json.Marshal(fields)
}

package lab

import (
	"context"
	"fmt"
	"os"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/tools/cache"
)

const defaultClass = `apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: lab.test/local
`

// localVolume is a directory that is reserved for a claim.
const localVolume = `apiVersion: v1
kind: PersistentVolume
metadata: {name: pvc-UID, annotations: {pv.kubernetes.io/provisioned-by: lab.test/local}}
spec:
  storageClassName: local
  capacity: {storage: 1Ti}
  accessModes: [ReadWriteOnce]
  persistentVolumeReclaimPolicy: Delete
  claimRef: {namespace: NAMESPACE, name: CLAIM, uid: UID}
  local: {path: "PATH"}
  nodeAffinity:
    required:
      nodeSelectorTerms:
      - matchExpressions: [{key: kubernetes.io/os, operator: In, values: [linux]}]
`

// ProvideVolumes gives the cluster a default StorageClass. Until ctx ends, each claim gets a volume, which is deleted with it.
func (c *Cluster) ProvideVolumes(ctx context.Context) error {
	if err := c.Apply(ctx, defaultClass); err != nil {
		return err
	}
	// A failure shows as a claim that stays pending, or a volume that stays released.
	handler := cache.ResourceEventHandlerFuncs{
		AddFunc: func(object any) {
			if claim, ok := object.(*corev1.PersistentVolumeClaim); ok {
				_ = c.provision(ctx, claim)
			}
		},
		DeleteFunc: func(object any) {
			if claim, ok := object.(*corev1.PersistentVolumeClaim); ok {
				_ = c.Kube.CoreV1().PersistentVolumes().Delete(ctx, fmt.Sprint("pvc-", claim.UID), metav1.DeleteOptions{})
			}
		},
	}
	factory := informers.NewSharedInformerFactory(c.Kube, 0)
	if _, err := factory.Core().V1().PersistentVolumeClaims().Informer().AddEventHandler(handler); err != nil {
		return err
	}
	factory.Start(ctx.Done())
	return nil
}

func (c *Cluster) provision(ctx context.Context, claim *corev1.PersistentVolumeClaim) error {
	path := c.file(fmt.Sprint("volumes/", claim.UID))
	if err := os.MkdirAll(path, 0o755); err != nil {
		return err
	}
	return c.Apply(ctx, strings.NewReplacer("UID", string(claim.UID), "NAMESPACE", claim.Namespace, "CLAIM", claim.Name, "PATH", path).Replace(localVolume))
}

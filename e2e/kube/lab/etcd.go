package lab

import (
	"context"
	"errors"
	"fmt"

	"github.com/hanse-mesh/hanse/e2e/kube/binaries"
)

// SaveEtcd takes a snapshot of the cluster's etcd while it works.
func (c *Cluster) SaveEtcd(ctx context.Context) error {
	_, err := c.sandbox.run(ctx, "ETCDCTL_API=3 etcdctl snapshot save "+c.file("etcd.snapshot"))
	return err
}

// RestoreEtcd puts the snapshot of SaveEtcd back as Kubernetes' manual says: the API server is stopped meanwhile, and all of Kubernetes' programs are started anew.
// Pods go on, and resource versions go back.
func (c *Cluster) RestoreEtcd(ctx context.Context, b *binaries.Set) error {
	if err := errors.Join(c.sandbox.end(ControllerManager), c.sandbox.end(APIServer), c.sandbox.end(Etcd), c.sandbox.heed(ctx)); err != nil {
		return err
	}
	restore := fmt.Sprintf("rm -r %[1]s && ETCDCTL_API=3 etcdctl snapshot restore %[2]s --data-dir=%[1]s --name=%[3]s --initial-cluster=%[3]s=http://localhost:2380",
		c.file("etcd"), c.file("etcd.snapshot"), c.Name)
	if _, err := c.sandbox.run(ctx, restore); err != nil {
		return err
	}
	if err := errors.Join(c.Restart(b, Etcd), c.Restart(b, APIServer), c.AwaitAPI(ctx)); err != nil {
		return err
	}
	return errors.Join(c.Restart(b, ControllerManager), c.Restart(b, Scheduler), c.Restart(b, Kubelet), c.Restart(b, KubeProxy))
}

package lab

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Renumber takes a Service's address away and gives it another, as a cloud does that replaces a load balancer.
func (c *Cluster) Renumber(ctx context.Context, namespace, name string) error {
	old := c.BalancerOf(namespace, name)
	c.balancers.retire(namespace + "/" + name)
	script := fmt.Sprintf("ip addr del %s/32 dev wan; ip route add blackhole %[1]s", old)
	if _, err := c.sandbox.run(ctx, script); err != nil {
		return err
	}
	_, err := c.Kube.CoreV1().Services(namespace).Patch(ctx, name, types.MergePatchType,
		[]byte(`{"status":{"loadBalancer":{"ingress":null}}}`), metav1.PatchOptions{}, "status")
	return err
}

// retire keeps a Service's number from being given again.
func (b *balancers) retire(key string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.given[fmt.Sprint(b.given[key])] = b.given[key]
	delete(b.given, key)
}

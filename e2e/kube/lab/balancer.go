package lab

import (
	"context"
	"fmt"
	"net/netip"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/tools/cache"
)

// balance gives each LoadBalancer Service without a class addresses on the wide-area network, as a cloud would: the node takes them, kube-proxy
// does the rest. It goes on until the cluster is taken down.
func (c *Cluster) balance(ctx context.Context) error {
	running, cancel := context.WithCancel(context.Background())
	c.balancer = cancel
	factory := informers.NewSharedInformerFactory(c.Kube, 0)
	services := factory.Core().V1().Services().Informer()
	b := &balancers{cluster: c, given: map[string]int{}}
	c.balancers = b
	update := func(object any) {
		if s, ok := object.(*corev1.Service); ok {
			// An error comes back as the next change of the object, or stands in the status that nobody sets.
			_ = b.serve(running, s)
		}
	}
	if _, err := services.AddEventHandler(cache.ResourceEventHandlerFuncs{AddFunc: update, UpdateFunc: func(_, now any) { update(now) }}); err != nil {
		return err
	}
	factory.Start(running.Done())
	if !cache.WaitForCacheSync(ctx.Done(), services.HasSynced) {
		return fmt.Errorf("services of %s: %w", c.Name, ctx.Err())
	}
	return nil
}

type balancers struct {
	cluster *Cluster

	mu    sync.Mutex
	given map[string]int
}

// serve writes the status of a Service that has none, or not the requested address. A Service keeps its addresses while it and the lab live.
func (b *balancers) serve(ctx context.Context, s *corev1.Service) error {
	requested := s.Spec.LoadBalancerIP //nolint:staticcheck // An ingress requests its address with it.
	has, reserved := s.Status.LoadBalancer.Ingress, requested == b.cluster.Addresses.Reserved().String()
	if s.Spec.Type != corev1.ServiceTypeLoadBalancer || s.Spec.LoadBalancerClass != nil ||
		len(has) > 0 && (!reserved || has[0].IP == requested) {
		return nil
	}
	n := reservedBalancer
	if !reserved {
		n = b.number(s.Namespace, s.Name)
	}
	pair := b.cluster.Addresses.balancer(n)
	script := fmt.Sprintf("ip addr replace %s/32 dev wan; ip addr replace %s/128 dev wan nodad", pair[0], pair[1])
	if _, err := b.cluster.sandbox.run(ctx, script); err != nil {
		return err
	}
	fresh := s.DeepCopy()
	fresh.Status.LoadBalancer.Ingress = nil
	for _, family := range s.Spec.IPFamilies {
		address := pair[0]
		if family == corev1.IPv6Protocol {
			address = pair[1]
		}
		fresh.Status.LoadBalancer.Ingress = append(fresh.Status.LoadBalancer.Ingress, corev1.LoadBalancerIngress{IP: address.String()})
	}
	_, err := b.cluster.Kube.CoreV1().Services(s.Namespace).UpdateStatus(ctx, fresh, metav1.UpdateOptions{})
	return err
}

// number returns the number of a Service's addresses, and allocates one if it has none.
func (b *balancers) number(namespace, name string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	key := namespace + "/" + name
	if b.given[key] == 0 {
		b.given[key] = len(b.given) + 1
	}
	return b.given[key]
}

// BalancerOf returns the IPv4 address that a Service has or will get.
func (c *Cluster) BalancerOf(namespace, name string) netip.Addr {
	return c.Addresses.balancer(c.balancers.number(namespace, name))[0]
}

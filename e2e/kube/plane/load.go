package plane

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/clock"
)

const (
	// namespaces that the services are spread over.
	namespaces = 20
	// servicePort is the number of every service's one port.
	servicePort = 80
	// writers create objects at once.
	writers = 32
	// Measured is the number of services, from the first on, that Churn leaves alone.
	Measured = 50
)

// Load is the services of one cluster: their names have a prefix, so that clusters export the same ones or others.
type Load struct {
	Prefix    string
	Services  int
	Endpoints int
	// Anonymous endpoints name no pod. No pods exist, and istiod ignores endpoints whose pod is missing.
	Anonymous bool
}

// Key names the i-th service.
func (l Load) Key(i int) model.ServiceKey {
	return model.ServiceKey{Namespace: fmt.Sprint("team-", i%namespaces), Name: fmt.Sprintf("%s-%d", l.Prefix, i)}
}

// slice has all endpoints of a service; those below ready are so. Nothing runs there, and nothing is called.
func (l Load) slice(i, ready int) *discoveryv1.EndpointSlice {
	k, name, number, tcp := l.Key(i), "http", int32(8080), corev1.ProtocolTCP
	s := &discoveryv1.EndpointSlice{
		ObjectMeta:  metav1.ObjectMeta{Namespace: k.Namespace, Name: k.Name, Labels: map[string]string{discoveryv1.LabelServiceName: k.Name}},
		AddressType: discoveryv1.AddressTypeIPv4, Ports: []discoveryv1.EndpointPort{{Name: &name, Port: &number, Protocol: &tcp}},
	}
	for j := range l.Endpoints {
		yes, no, node, zone := j < ready, false, fmt.Sprint("node-", (i+j)%100), fmt.Sprint("zone-", j%3)
		s.Endpoints = append(s.Endpoints, discoveryv1.Endpoint{
			Addresses:  []string{fmt.Sprintf("10.%d.%d.%d", 200+i/250, i%250, j+1)},
			Conditions: discoveryv1.EndpointConditions{Ready: &yes, Serving: &yes, Terminating: &no}, NodeName: &node, Zone: &zone,
			TargetRef: &corev1.ObjectReference{Kind: "Pod", Namespace: k.Namespace, Name: fmt.Sprintf("%s-6d4cf56db6-%05d", k.Name, j)},
		})
		if l.Anonymous {
			s.Endpoints[j].TargetRef = nil
		}
	}
	return s
}

// Set makes so many endpoints of a service ready.
func (p *Plane) Set(ctx context.Context, l Load, i, ready int) error {
	s := l.slice(i, ready)
	_, err := p.Kube.DiscoveryV1().EndpointSlices(s.Namespace).Update(ctx, s, metav1.UpdateOptions{})
	return err
}

// AwaitQuiet returns once the API server has stored at most one write a second, such as renewals of Leases, for five seconds.
func (p *Plane) AwaitQuiet(ctx context.Context) error {
	const seconds = 5
	for last := 0; ; {
		list, err := p.Kube.CoreV1().Namespaces().List(ctx, metav1.ListOptions{Limit: 1})
		if err != nil {
			return err
		}
		// This is etcd's revision, which counts the writes of all kinds.
		revision, err := strconv.Atoi(list.ResourceVersion)
		if err != nil || revision-last <= seconds {
			return err
		}
		last = revision
		if err := clock.Sleep(ctx, clock.Real{}, seconds*time.Second); err != nil {
			return err
		}
	}
}

// prepare makes the namespaces.
func (p *Plane) prepare(ctx context.Context) error {
	names := []string{model.SystemNamespace}
	for i := range namespaces {
		names = append(names, fmt.Sprint("team-", i))
	}
	for _, name := range names {
		_, err := p.Kube.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}, metav1.CreateOptions{})
		if err != nil {
			return err
		}
	}
	return nil
}

// Reset deletes the Secrets in which an agent keeps its state, so that the next one starts as the first did.
func (p *Plane) Reset(ctx context.Context) error {
	return p.Kube.CoreV1().Secrets(model.SystemNamespace).DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{})
}

// Fill creates and exports the services.
func (p *Plane) Fill(ctx context.Context, l Load) error {
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(writers)
	for i := range l.Services {
		all.Go(func() error { return p.create(ctx, l, i) })
	}
	return all.Wait()
}

func (p *Plane) create(ctx context.Context, l Load, i int) error {
	k := l.Key(i)
	service := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: k.Namespace, Name: k.Name}, Spec: corev1.ServiceSpec{
		Ports: []corev1.ServicePort{{Name: "http", Port: servicePort, TargetPort: intstr.FromInt32(8080), Protocol: corev1.ProtocolTCP}},
	}}
	if _, err := p.Kube.CoreV1().Services(k.Namespace).Create(ctx, service, metav1.CreateOptions{}); err != nil {
		return err
	}
	if _, err := p.Kube.DiscoveryV1().EndpointSlices(k.Namespace).Create(ctx, l.slice(i, l.Endpoints), metav1.CreateOptions{}); err != nil {
		return err
	}
	export := &mcsv1beta1.ServiceExport{ObjectMeta: metav1.ObjectMeta{Namespace: k.Namespace, Name: k.Name}}
	_, err := p.MCS.MulticlusterV1beta1().ServiceExports(k.Namespace).Create(ctx, export, metav1.CreateOptions{})
	return err
}

// Churn makes rate changes a second, each of one endpoint, while do runs. It returns how many it made.
func (p *Plane) Churn(ctx context.Context, l Load, rate int, do func() error) (int64, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var made atomic.Int64
	all, ctx := errgroup.WithContext(ctx)
	all.Go(func() error {
		defer stop()
		return do()
	})
	all.Go(func() error {
		ticker := time.NewTicker(time.Second / time.Duration(rate))
		defer ticker.Stop()
		// Writes that wait for the API server must not slow the schedule.
		var writes errgroup.Group
		writes.SetLimit(writers)
		for ; ; p.churned++ {
			select {
			case <-ctx.Done():
				return writes.Wait()
			case <-ticker.C:
			}
			n := p.churned
			writes.Go(func() error {
				spare := l.Services - Measured
				// A write that has begun is finished, so that the next one to its service is a change.
				ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
				defer cancel()
				made.Add(1)
				return p.Set(ctx, l, Measured+n%spare, l.Endpoints-1-n/spare%2)
			})
		}
	})
	err := all.Wait()
	return made.Load(), err
}

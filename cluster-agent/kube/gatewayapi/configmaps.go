package gatewayapi

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/kubeclient"
)

// ConfigMaps holds the ConfigMaps that objects refer to. Each has a watch of its own, because a cluster's other ConfigMaps may be many and large.
type ConfigMaps struct {
	Client interface {
		CoreV1() coreclient.CoreV1Interface
	}
	// Changed is called from any goroutine after a result of Get has changed.
	Changed func()
	// Secrets makes it hold Secrets instead.
	Secrets bool

	mu      sync.Mutex
	held    map[model.ServiceKey]*configMap
	running sync.WaitGroup
}

var errUnread, errAbsent = errors.New("has not been read yet"), errors.New("does not exist")

// configMap is the store of one watch.
type configMap struct {
	owner  *ConfigMaps
	data   map[string]string
	err    error
	cancel context.CancelFunc
	// asked and missed are set if Get has returned it since the last Settle, and has done so while it was unread.
	asked, missed bool
}

// Get returns the data of a ConfigMap. The error continues a sentence about it.
func (c *ConfigMaps) Get(name model.ServiceKey) (map[string]string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held == nil {
		c.held = map[model.ServiceKey]*configMap{}
	}
	if c.held[name] == nil {
		c.held[name] = &configMap{owner: c, err: errUnread}
	}
	m := c.held[name]
	m.asked, m.missed = true, m.missed || errors.Is(m.err, errUnread)
	return m.data, m.err
}

// Settle watches exactly the ConfigMaps that Get was asked for since the last call, until ctx ends. It reports whether all of them had been read.
func (c *ConfigMaps) Settle(ctx context.Context) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	complete := true
	for name, m := range c.held {
		if !m.asked {
			m.cancel()
			delete(c.held, name)
		} else if m.cancel == nil {
			c.watch(ctx, name, m)
		}
		complete, m.asked, m.missed = complete && !m.missed, false, false
	}
	return complete
}

// Wait returns when the watches have ended with their context, and forgets what they have read.
func (c *ConfigMaps) Wait() {
	c.running.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.held)
}

func (c *ConfigMaps) watch(ctx context.Context, name model.ServiceKey, m *configMap) {
	ctx, m.cancel = context.WithCancel(ctx)
	if c.Secrets {
		all := kubeclient.SourceOf(&corev1.Secret{}, c.Client.CoreV1().Secrets(name.Namespace))
		watch := kubeclient.Watch[*corev1.Secret]{
			Source: all.Where("metadata.name=" + name.Name), Client: c.Client,
			Store: secretStore{held: m}, Report: m.report,
		}
		c.running.Go(func() { _ = watch.Run(ctx) })
		return
	}
	source := kubeclient.SourceOf(&corev1.ConfigMap{}, c.Client.CoreV1().ConfigMaps(name.Namespace)).Where("metadata.name=" + name.Name)
	c.running.Go(func() {
		_ = kubeclient.Watch[*corev1.ConfigMap]{Source: source, Client: c.Client, Store: m, Report: m.report}.Run(ctx)
	})
}

// report ends the wait for a ConfigMap that may not be read. One that was read stays as it is.
func (m *configMap) report(_ string, err error) {
	m.owner.mu.Lock()
	unread := errors.Is(m.err, errUnread)
	m.owner.mu.Unlock()
	if unread && apierrors.IsForbidden(err) {
		m.set(nil, fmt.Errorf("cannot be read: %w", err))
	}
}

func (m *configMap) Put(o *corev1.ConfigMap)  { m.set(o.Data, nil) }
func (m *configMap) Delete(*corev1.ConfigMap) { m.set(nil, errAbsent) }

func (m *configMap) Replace(all []*corev1.ConfigMap, _ string) {
	if len(all) == 0 {
		m.Delete(nil)
	} else {
		m.Put(all[0])
	}
}

func (m *configMap) set(data map[string]string, err error) {
	m.owner.mu.Lock()
	same := maps.Equal(m.data, data) && errors.Is(m.err, err)
	m.data, m.err = data, err
	m.owner.mu.Unlock()
	if !same {
		m.owner.Changed()
	}
}

// secretStore is the store of a Secret's watch.
type secretStore struct{ held *configMap }

func (s secretStore) Put(o *corev1.Secret) {
	data := map[string]string{}
	for key, value := range o.Data {
		data[key] = string(value)
	}
	s.held.set(data, nil)
}

func (s secretStore) Delete(*corev1.Secret) { s.held.Delete(nil) }

func (s secretStore) Replace(all []*corev1.Secret, _ string) {
	if len(all) == 0 {
		s.Delete(nil)
	} else {
		s.Put(all[0])
	}
}

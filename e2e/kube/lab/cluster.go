package lab

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/hanse-mesh/hanse/deploy/image"
	"github.com/hanse-mesh/hanse/e2e/kube/binaries"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

//go:embed files/coredns.yaml
var coreDNSManifest string

// Cluster is one Kubernetes cluster.
type Cluster struct {
	Name, Region string
	// ProxyMode is kube-proxy's mode. Like Nodes, it is empty when the cluster is not of this lab's making.
	ProxyMode string
	Nodes     []*Node
	// Config, Kube and Dynamic reach the API server over the cable that is not part of the wide-area network.
	Config  *rest.Config
	Kube    *kubernetes.Clientset
	Dynamic dynamic.Interface
	// Addresses are the zero value when the cluster is not of this lab's making.
	Addresses Addresses

	dir string
	// clock is how far the clock of the cluster's programs is off.
	clock time.Duration
	// ingress is set once a join has installed the ingress, which later joins must then keep explicitly.
	ingress bool
	// sandbox is that of the first node.
	sandbox     *sandbox
	credentials *credentials
	balancer    context.CancelFunc
	balancers   *balancers
	mapper      meta.RESTMapper
}

// file is a path in the cluster's folder, which has the same name inside and outside of the sandbox.
func (c *Cluster) file(name string) string { return filepath.Join(c.dir, name) }

// TrustDomain is the cluster's in the lab's federation.
func (c *Cluster) TrustDomain() string { return c.Name + "." + federationName }

func (c *Cluster) server() string { return "https://" + c.Addresses.Node.String() + ":6443" }

// KubeconfigFile is for the cluster's administrator.
func (c *Cluster) KubeconfigFile() string { return c.file("kubeconfig") }

// Kubeconfig is the file's content.
func (c *Cluster) Kubeconfig() string {
	return kubeconfig(c.Name, c.server(), c.credentials.caPEM, c.credentials.tokens["admin"])
}

// Connect makes the clients from a kubeconfig.
func (c *Cluster) Connect(kubeconfig []byte) error {
	config, err := clientcmd.RESTConfigFromKubeConfig(kubeconfig)
	if err != nil {
		return fmt.Errorf("kubeconfig of %s: %w", c.Name, err)
	}
	config.QPS, config.Burst, c.Config = 200, 400, config
	if c.Kube, err = kubernetes.NewForConfig(config); err != nil {
		return err
	}
	c.mapper = restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(c.Kube.Discovery()))
	c.Dynamic, err = dynamic.NewForConfig(config)
	return err
}

// up starts the cluster's programs; the node is ready and names are answered when it returns. Its cables must be there already.
func (c *Cluster) up(ctx context.Context, b *binaries.Set, images []string) error {
	var err error
	if c.credentials, err = newCredentials(c.file("pki"), c.Nodes); err != nil {
		return err
	}
	for _, n := range c.Nodes {
		if err := c.writeConfig(n); err != nil {
			return err
		}
		if err := c.prepareCalico(ctx, n); err != nil {
			return err
		}
		if err := c.start(b, n, Containerd); err != nil {
			return err
		}
	}
	if err := errors.Join(os.WriteFile(c.KubeconfigFile(), []byte(c.Kubeconfig()), 0o600), os.WriteFile(c.file("audit.json"), []byte(auditPolicy), 0o600)); err != nil {
		return err
	}
	if err := c.Connect([]byte(c.Kubeconfig())); err != nil {
		return err
	}
	if err := c.start(b, c.Nodes[0], Etcd, APIServer); err != nil {
		return err
	}
	both, running := errgroup.WithContext(ctx)
	both.Go(func() error { return c.importImages(running, images) })
	both.Go(func() error {
		if err := c.AwaitAPI(running); err != nil {
			return err
		}
		if err := c.start(b, c.Nodes[0], ControllerManager, Scheduler); err != nil {
			return err
		}
		for _, n := range c.Nodes {
			if err := c.register(running, b, n); err != nil {
				return err
			}
		}
		if err := c.startCalico(running); err != nil {
			return err
		}
		return c.Apply(running, c.coreDNS())
	})
	if err := both.Wait(); err != nil {
		return err
	}
	return suite.Wait(ctx, func(ctx context.Context) error { return c.deploymentReady(ctx, "kube-system", "coredns") })
}

// coreDNS returns the manifest of the cluster's DNS. Every other cluster has it as AKS and k3s do, where the owner's part is imported.
func (c *Cluster) coreDNS() string {
	imported := ""
	if c.Addresses.index%2 == 0 {
		imported = "import /etc/coredns/custom/*.server"
	}
	return strings.NewReplacer("DNS4", c.Addresses.DNS[0].String(), "DNS6", c.Addresses.DNS[1].String(), "IMPORT", imported).Replace(coreDNSManifest)
}

// AwaitAPI waits until the API server is ready.
func (c *Cluster) AwaitAPI(ctx context.Context) error {
	return suite.Wait(ctx, func(ctx context.Context) error {
		if err := c.Kube.RESTClient().Get().AbsPath("/readyz").Do(ctx).Error(); err != nil {
			return fmt.Errorf("API server of %s: %w; see %s", c.Name, err, c.file("log/kube-apiserver.log"))
		}
		return nil
	})
}

// importImages gives every node's containerd the images, once it answers.
func (c *Cluster) importImages(ctx context.Context, images []string) error {
	err := suite.Wait(ctx, func(ctx context.Context) error { return c.onEachNode(ctx, "ctr version") })
	if err != nil {
		return err
	}
	// An image goes over in small parts, each of which is waited for.
	all, running := errgroup.WithContext(ctx)
	for _, path := range images {
		all.Go(func() error {
			return c.onEachNode(running, "ctr -n k8s.io images import --snapshotter overlayfs "+quote(path))
		})
	}
	return all.Wait()
}

// onEachNode runs a script on all nodes at once.
func (c *Cluster) onEachNode(ctx context.Context, script string) error {
	var all errgroup.Group
	for _, n := range c.Nodes {
		all.Go(func() error {
			_, err := n.Run(ctx, script)
			return err
		})
	}
	return all.Wait()
}

// Import gives the cluster a further image.
func (c *Cluster) Import(ctx context.Context, i image.Image) error {
	archive := c.file("further-image.tar")
	defer func() { _ = os.Remove(archive) }()
	if err := i.Write(archive); err != nil {
		return err
	}
	return c.importImages(ctx, []string{archive})
}

// TagImage gives an image of the cluster another name.
func (c *Cluster) TagImage(ctx context.Context, image, name string) error {
	return c.onEachNode(ctx, "ctr -n k8s.io images tag --force "+image+" "+name)
}

// deploymentReady reports why not all replicas of a Deployment are available.
func (c *Cluster) deploymentReady(ctx context.Context, namespace, name string) error {
	d, err := c.Kube.AppsV1().Deployments(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("deployment %s/%s in %s: %w", namespace, name, c.Name, err)
	}
	if d.Status.ObservedGeneration < d.Generation || d.Status.AvailableReplicas < *d.Spec.Replicas || d.Status.UpdatedReplicas < *d.Spec.Replicas {
		return fmt.Errorf("deployment %s/%s in %s: %d of %d replicas available", namespace, name, c.Name, d.Status.AvailableReplicas, *d.Spec.Replicas)
	}
	return nil
}

// AwaitDeployments waits until all replicas are available.
func (c *Cluster) AwaitDeployments(ctx context.Context, namespace string, names ...string) error {
	return suite.Wait(ctx, func(ctx context.Context) error {
		var all []error
		for _, name := range names {
			all = append(all, c.deploymentReady(ctx, namespace, name))
		}
		return errors.Join(all...)
	})
}

// Signal sends a signal such as KILL, STOP or CONT to one of the cluster's programs.
func (c *Cluster) Signal(program, signal string) error { return c.sandbox.signal(program, signal) }

// Restart starts one of the cluster's programs again, after it has killed it if it still runs.
func (c *Cluster) Restart(b *binaries.Set, program string) error {
	if err := c.sandbox.end(program); err != nil {
		return err
	}
	return c.start(b, c.Nodes[0], program)
}

// down ends everything. The folder stays.
func (c *Cluster) down() {
	if c.balancer != nil {
		c.balancer()
	}
	for _, n := range c.Nodes {
		n.sandbox.close()
		// What is large and says nothing about a failure.
		for _, name := range []string{"etcd", "containers", "kubelet"} {
			_ = os.RemoveAll(n.file(name))
		}
	}
}

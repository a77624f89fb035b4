// Package lab owns real Kubernetes clusters on one machine: each in namespaces of its own, joined by a network in user space that can
// be slow, lossy, narrow and cut, with a federation's nodes beside them. Everything ends with the process that made it.
//
// That process has a network namespace of its own too: see Isolate. In this package, the "machine" at the other end of
// a cluster's cable is that namespace.
package lab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/hanse-mesh/hanse/deploy/image"
	"github.com/hanse-mesh/hanse/e2e/kube/binaries"
	"github.com/hanse-mesh/hanse/e2e/kube/images"
	"github.com/hanse-mesh/hanse/e2e/wan"
)

// HanseImage is the name of Hanse's image in the clusters.
const HanseImage = "docker.io/hanse-mesh/hanse:lab"

// Options are what a lab is made of.
type Options struct {
	// Root is the repository's root, Dir the folder for everything that the lab writes; what an earlier lab left there is removed.
	Root, Dir string
	// Clusters is how many, from 1 to MaxClusters; they are named c1, c2 and so on.
	Clusters int
	// Nodes is the number of nodes in each cluster, up to MaxNodes. Zero means one.
	Nodes int
	// ProxyMode is kube-proxy's: nftables, the default, or iptables. The clusters take turns with the modes of a comma-separated list.
	ProxyMode string
	// Images are archives of further images, as docker save writes them.
	Images []string
	// Hanse and Envoy are programs of this machine. Without them there is neither Hanse's image nor a federation.
	Hanse, Envoy string
	// Founder is the binary of the first node, if that is not Hanse. With the last release's, the federation is in the
	// middle of an upgrade, and accepts that release's agents.
	Founder string
	// NoFederation omits the federation's nodes, for clusters that are to run their own.
	NoFederation bool
	// Log gets a line per step.
	Log io.Writer
}

func (o Options) proxyModes() []string { return strings.Split(cmp.Or(o.ProxyMode, "nftables"), ",") }

func (o Options) validate() error {
	if o.Clusters < 1 || o.Clusters > MaxClusters {
		return fmt.Errorf("%d clusters: must be from 1 to %d", o.Clusters, MaxClusters)
	}
	if o.Nodes < 0 || o.Nodes > MaxNodes {
		return fmt.Errorf("%d nodes: must be from 1 to %d", o.Nodes, MaxNodes)
	}
	for _, mode := range o.proxyModes() {
		if mode != "nftables" && mode != "iptables" {
			return fmt.Errorf("kube-proxy mode %q: must be nftables or iptables", mode)
		}
	}
	for _, archive := range o.Images {
		if _, err := os.Stat(archive); err != nil {
			return fmt.Errorf("image archive: %w; write one with `docker save -o FILE IMAGE`", err)
		}
	}
	return nil
}

// Lab is some clusters and the network between them.
type Lab struct {
	Clusters []*Cluster
	// WAN connects sites by the clusters' names, and the federation's nodes by the name FederationSite.
	WAN *wan.Switch
	// Federation is nil without a Hanse binary, and with Options.NoFederation.
	Federation *Federation
	// Binaries are the programs that the clusters run.
	Binaries *binaries.Set
	// Dir is the folder that the lab writes to.
	Dir string

	lock io.Closer
}

// Up makes a lab. It takes about a minute once the programs are compiled. Down must be called whether or not there is an error.
func Up(ctx context.Context, o Options) (*Lab, error) {
	l := &Lab{Dir: o.Dir}
	if !isolated() {
		return l, errNotIsolated
	}
	if err := o.validate(); err != nil {
		return l, err
	}
	if err := binaries.CheckMachine(); err != nil {
		return l, err
	}
	var err error
	if l.lock, err = claim(o.Dir); err != nil {
		return l, err
	}
	if err := clear(o.Dir); err != nil {
		return l, err
	}
	if l.Binaries, err = binaries.Compile(ctx, o.Root, o.Log); err != nil {
		return l, err
	}
	archives, err := l.images(o)
	if err != nil {
		return l, err
	}
	_, _ = fmt.Fprintf(o.Log, "bringing %d clusters up: about a minute, and as long again to install Hanse\n", o.Clusters)
	begin := time.Now()
	if err := l.raise(ctx, o, append(archives, o.Images...)); err != nil {
		return l, err
	}
	_, _ = fmt.Fprintf(o.Log, "%d clusters are up after %.1f s\n", o.Clusters, time.Since(begin).Seconds())
	return l, os.WriteFile(l.KubeconfigFile(), []byte(Kubeconfigs(l.Clusters)), 0o600)
}

// KubeconfigFile has one context per cluster.
func (l *Lab) KubeconfigFile() string { return filepath.Join(l.Dir, "kubeconfig") }

// claim makes this process the only one with a lab in dir. The lock ends with the process.
func claim(dir string) (io.Closer, error) {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return nil, err
	}
	file, err := os.Create(dir + ".lock")
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		const remedy = "end them with `make kube-down`, or wait for the tests that use them"
		return nil, errors.Join(fmt.Errorf("%s has clusters already: %w; %s", dir, err, remedy), file.Close())
	}
	return file, nil
}

// clear removes what an earlier lab left: folders, and cgroups if it was killed.
func clear(dir string) error {
	sites, _ := os.ReadDir(dir) // Absent before the first lab.
	for _, site := range sites {
		name := cgroupOf(filepath.Join(dir, site.Name()))
		thaw(name)
		removeCgroups(name)
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	return os.MkdirAll(dir, 0o755)
}

// images writes the archives that the clusters need.
func (l *Lab) images(o Options) ([]string, error) {
	all, err := images.Lab(l.Binaries)
	if err != nil {
		return nil, err
	}
	if o.Hanse != "" {
		hanse, err := image.Hanse(HanseImage, o.Hanse, o.Envoy)
		if err != nil {
			return nil, err
		}
		all = append(all, hanse)
	}
	cache, err := binaries.Cache()
	if err != nil {
		return nil, err
	}
	return image.Store(filepath.Join(cache, "images"), all)
}

// Refresh gives the clusters the image of a Hanse that was built anew, and the further images. Pods that are made from now on run them.
func (l *Lab) Refresh(ctx context.Context, o Options) error {
	archives, err := l.images(o)
	if err != nil {
		return err
	}
	// Hanse's image is the last one; the others stay what they are.
	archives = append(archives[len(archives)-1:], o.Images...)
	all, running := errgroup.WithContext(ctx)
	for _, c := range l.Clusters {
		all.Go(func() error { return c.importImages(running, archives) })
	}
	return all.Wait()
}

// raise starts everything at once: first all namespaces and cables, one after another, then what runs in them.
func (l *Lab) raise(ctx context.Context, o Options, archives []string) error {
	l.WAN = wan.NewSwitch()
	modes := o.proxyModes()
	for i := range o.Clusters {
		name := fmt.Sprintf("c%d", i+1)
		c := &Cluster{Name: name, Region: fmt.Sprintf("r%d", i+1), dir: filepath.Join(o.Dir, name), Addresses: addressesOf(i + 1)}
		c.ProxyMode = modes[i%len(modes)]
		l.Clusters = append(l.Clusters, c)
		for range max(o.Nodes, 1) {
			if err := c.addNode(ctx, l.WAN); err != nil {
				return err
			}
		}
	}
	parts, running := errgroup.WithContext(ctx)
	for _, c := range l.Clusters {
		parts.Go(func() error {
			if err := c.up(running, l.Binaries, archives); err != nil {
				return fmt.Errorf("cluster %s: %w", c.Name, err)
			}
			return c.balance(running)
		})
	}
	if o.Hanse != "" && !o.NoFederation {
		parts.Go(func() error {
			var err error
			l.Federation, err = newFederation(running, o, l.WAN)
			return err
		})
	}
	return parts.Wait()
}

// Down ends every process and removes what they left outside of the lab's folder. It may be called more than once.
func (l *Lab) Down() error {
	for _, c := range l.Clusters {
		c.down()
	}
	if l.Federation != nil {
		l.Federation.close()
	}
	if l.WAN != nil {
		l.WAN.Close()
	}
	var err error
	if l.lock != nil {
		err = l.lock.Close()
	}
	l.Clusters, l.Federation, l.WAN, l.lock = nil, nil, nil, nil
	if err != nil {
		return errors.Join(errors.New("release the lab's lock"), err)
	}
	return nil
}

package binaries

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/util/version"
)

// KubernetesVersion is what tools/kubernetes.mod requires.
const KubernetesVersion = "v1.36.3"

// kubernetes are the commands of Kubernetes. They are compiled by one command with one set of flags: so the packages that they share are
// compiled once.
var kubernetes = []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy"}

// Set is where the compiled programs are.
type Set struct {
	// Kubernetes is a folder with kube-apiserver, kube-controller-manager, kube-scheduler, kubelet and kube-proxy.
	Kubernetes string
	// Version is that of its kubelet.
	Version *version.Version
	// CoreDNS, Pause, LateShell and Sample are programs; see the folders coredns and helpers.
	CoreDNS, Pause, LateShell, Sample, WrongClock string
}

// Cache is the folder that outlives runs: $HANSE_KUBE_CACHE, else hanse/kube in the user's cache folder.
func Cache() (string, error) {
	if dir := os.Getenv("HANSE_KUBE_CACHE"); dir != "" {
		return filepath.Abs(dir)
	}
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("find a folder to keep compiled programs in: %w; set HANSE_KUBE_CACHE", err)
	}
	return filepath.Join(dir, "hanse", "kube"), nil
}

// Compile returns the programs. What is neither installed nor in the cache is compiled: Kubernetes takes some nine minutes of one processor, CoreDNS
// two. root is the repository's root. A second process that compiles waits for the first.
func Compile(ctx context.Context, root string, log io.Writer) (*Set, error) {
	cache, err := Cache()
	if err != nil {
		return nil, err
	}
	unlock, err := lock(cache, log)
	if err != nil {
		return nil, err
	}
	defer unlock()
	c := compiler{ctx: ctx, root: root, cache: cache, log: log}
	s := &Set{}
	if s.Kubernetes = installedKubernetes(root); s.Kubernetes == "" {
		if s.Kubernetes, err = c.kubernetes(); err != nil {
			return nil, err
		}
	}
	if s.Version, err = kubeletVersion(ctx, s.Kubernetes); err != nil {
		return nil, err
	}
	s.CoreDNS = c.ours("coredns")
	err = c.build(filepath.Join(root, "e2e", "kube", "coredns"), "-ldflags", "-s -w", "-o", s.CoreDNS, ".")
	for name, path := range map[string]*string{"pause": &s.Pause, "latesh": &s.LateShell, "sample": &s.Sample, "wrongclock": &s.WrongClock} {
		*path = c.ours(name)
		err = errors.Join(err, c.build(root, "-ldflags", "-s -w", "-o", *path, "./e2e/kube/helpers/"+name))
	}
	return s, err
}

// lock holds the cache for this process.
func lock(cache string, log io.Writer) (unlock func(), err error) {
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(filepath.Join(cache, "lock"), os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	if err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); errors.Is(err, unix.EWOULDBLOCK) {
		_, _ = fmt.Fprintln(log, "another process compiles the clusters' programs: waiting for it")
		err = unix.Flock(int(f.Fd()), unix.LOCK_EX)
	}
	if err != nil {
		_ = f.Close()
		return nil, fmt.Errorf("lock %s: %w", cache, err)
	}
	return func() { _ = f.Close() }, nil
}

type compiler struct {
	ctx         context.Context
	root, cache string
	log         io.Writer
}

// kubernetes builds into a folder of the cache. A folder that is there is complete, since it is made beside and then renamed.
func (c *compiler) kubernetes() (string, error) {
	dir := filepath.Join(c.cache, "kubernetes-"+KubernetesVersion)
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	_, _ = fmt.Fprintf(c.log, "compiling Kubernetes %s and CoreDNS into %s: some ten minutes of two processors, once\n", KubernetesVersion, c.cache)
	_, _ = fmt.Fprintf(c.log, "to use prebuilt Kubernetes binaries instead, interrupt this and run\n  %s\n", installKubernetes)
	fresh := dir + ".new"
	if err := os.RemoveAll(fresh); err != nil {
		return "", err
	}
	if err := os.MkdirAll(fresh, 0o755); err != nil {
		return "", err
	}
	const stamp = "k8s.io/component-base/version."
	args := []string{
		"-modfile=tools/kubernetes.mod", "-ldflags",
		"-s -w -X " + stamp + "gitVersion=" + KubernetesVersion + " -X " + stamp + "gitMajor=1 -X " + stamp + "gitMinor=36", "-o", fresh,
	}
	for _, name := range kubernetes {
		args = append(args, "k8s.io/kubernetes/cmd/"+name)
	}
	if err := c.build(c.root, args...); err != nil {
		return "", err
	}
	return dir, os.Rename(fresh, dir)
}

// ours is where a program is that is built every time: the Go command sees whether there is anything to do.
func (c *compiler) ours(name string) string { return filepath.Join(c.cache, "ours", name) }

// build runs the Go compiler, niced: whoever works at the machine meanwhile comes first.
func (c *compiler) build(dir string, args ...string) error {
	argv := append([]string{"-n", "10", "go", "build", "-trimpath", "-v"}, args...)
	cmd := exec.CommandContext(c.ctx, "nice", argv...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off")
	output := follow(c.log)
	cmd.Stdout, cmd.Stderr = output, output
	err := cmd.Run()
	if said := output.end(); err != nil {
		return fmt.Errorf("go build %v in %s: %w\n%s", args, dir, err, said)
	}
	return nil
}

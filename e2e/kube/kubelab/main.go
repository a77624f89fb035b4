// Package main brings up Kubernetes clusters on this machine for hands-on use, until it is interrupted: `make kube-up`, `make kube-down`.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/hanse-mesh/hanse/e2e/kube/binaries"
	"github.com/hanse-mesh/hanse/e2e/kube/lab"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "kubelab:", err)
		os.Exit(1)
	}
}

func run() (err error) {
	o := lab.Options{Log: os.Stderr}
	flag.StringVar(&o.Root, "root", ".", "root of the repository")
	flag.StringVar(&o.Dir, "dir", ".run/kube/lab", "folder for logs, data and the kubeconfig; removed at the start")
	flag.IntVar(&o.Clusters, "clusters", 2, "number of clusters, named c1, c2 and so on")
	flag.StringVar(&o.ProxyMode, "proxy-mode", "nftables", "kube-proxy's mode: nftables or iptables, or one for each cluster, separated by commas")
	flag.IntVar(&o.Nodes, "nodes", 1, "number of nodes in each cluster, 1 or 2")
	flag.Func("image", "archive of a further image, as docker save writes it; repeatable", func(file string) error {
		path, err := filepath.Abs(file)
		o.Images = append(o.Images, path)
		return err
	})
	router := flag.String("kube-router", "", "kube-router binary, to enforce NetworkPolicies")
	flag.StringVar(&o.Hanse, "hanse", "", "hanse binary for the clusters' image and the federation's nodes; without it there is neither")
	flag.StringVar(&o.Envoy, "envoy", "", "Envoy binary for the image")
	join := flag.Bool("join", true, "let the clusters join the federation, each with leave to export everything to the others")
	flag.Parse()
	for _, path := range []*string{&o.Root, &o.Dir, &o.Hanse, &o.Envoy, router} {
		if *path == "" {
			continue
		}
		if *path, err = filepath.Abs(*path); err != nil {
			return err
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if err := lab.Isolate(ctx, func() error { return compile(ctx, o) }); err != nil {
		return err
	}
	l, err := lab.Up(ctx, o)
	defer func() {
		if down := l.Down(); err == nil {
			err = down
		}
	}()
	if err != nil {
		return err
	}
	if *router != "" {
		for _, c := range l.Clusters {
			if err := c.EnforcePolicies(*router); err != nil {
				return err
			}
		}
	}
	// 'hanse install' needs a default StorageClass, and routes to the load balancers.
	for _, c := range l.Clusters {
		if err := errors.Join(c.ProvideVolumes(ctx), c.RouteBalancers(ctx)); err != nil {
			return err
		}
	}
	if *join && l.Federation != nil {
		if err := l.Join(ctx, os.Stderr); err != nil {
			return err
		}
	}
	enter, err := l.WriteEntrance()
	if err != nil {
		return err
	}
	fmt.Println("The clusters are in a network of their own. This starts a shell there, or runs its arguments:")
	fmt.Println(" ", enter)
	if c := l.Clusters[0]; l.Federation != nil && !*join {
		fmt.Println("There, a cluster joins the federation with:")
		fmt.Printf("  hanse cluster join --kube-context %s --name %s --region %s\n", c.Name, c.Name, c.Region)
	}
	fmt.Println(done)
	return serve(ctx, l, o)
}

// compile builds the clusters' programs while modules can still be downloaded.
func compile(ctx context.Context, o lab.Options) error {
	if err := binaries.CheckMachine(); err != nil {
		return err
	}
	_, err := binaries.Compile(ctx, o.Root, o.Log)
	return err
}

// done is the line after which nothing more is said until the next request: make waits for it.
const done = "# done"

// serve takes a new Hanse into the clusters at each SIGUSR1, until it is interrupted.
func serve(ctx context.Context, l *lab.Lab, o lab.Options) error {
	refresh := make(chan os.Signal, 1)
	signal.Notify(refresh, syscall.SIGUSR1)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-refresh:
		}
		if err := l.Refresh(ctx, o); err != nil {
			fmt.Println("the clusters keep the image that they have:", err)
		} else {
			fmt.Println("The clusters have the new image. For a cluster to run it, without a failed call:")
			for _, c := range l.Clusters {
				fmt.Printf("  kubectl --context %s --namespace hanse-system rollout restart deployment\n", c.Name)
			}
		}
		fmt.Println(done)
	}
}

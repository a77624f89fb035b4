// Package main pushes the image of Hanse, for one or more architectures, to a registry: `make push`.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// defaultBase is the smallest Distroless image with glibc, which is all that Envoy needs.
const defaultBase = "gcr.io/distroless/base-nossl-debian13:latest"

func main() {
	o := options{fallback: defaultBase, user: os.Getenv("REGISTRY_USER"), password: os.Getenv("REGISTRY_PASSWORD")}
	flag.StringVar(&o.name, "name", "", "name of the image, with registry and tag")
	flag.BoolVar(&o.plainHTTP, "plain-http", false, "allow HTTP if the registry does not serve HTTPS")
	flag.BoolVar(&o.check, "check", false, "only check that the image can be pushed")
	flag.StringVar(&o.base, "base", "", "image that provides Envoy's libraries (default: this machine's libraries, or else "+defaultBase+")")
	flag.StringVar(&o.revision, "revision", "", "commit of the hanse binaries, for the image's labels")
	flag.Parse()
	o.programs = flag.Args()
	if err := run(context.Background(), o, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "push:", err)
		os.Exit(1)
	}
}

type options struct {
	name, revision   string
	plainHTTP, check bool
	user, password   string
	// base is the base image that the user chose. Without one, fallback is used for architectures whose libraries this machine lacks.
	base, fallback string
	// programs are the paths of a hanse binary and an Envoy for each architecture.
	programs []string
}

func run(ctx context.Context, o options, out io.Writer) error {
	to, err := newTarget(o)
	if err != nil {
		return err
	}
	if o.check {
		return to.check()
	}
	if len(o.programs) == 0 || len(o.programs)%2 != 0 {
		return errors.New("the arguments must be a hanse binary and an Envoy for each architecture")
	}
	b := builder{options: o, target: to, out: out}
	var images []v1.Image
	for pair := range slices.Chunk(o.programs, 2) {
		i, err := b.build(ctx, pair[0], pair[1])
		if err != nil {
			return err
		}
		images = append(images, i)
	}
	digest, err := to.push(ctx, images)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "pushed %s (%s)\n", o.name, digest)
	return err
}

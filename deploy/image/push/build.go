package main

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/hanse-mesh/hanse/deploy/image"
)

// builder makes the image of one architecture.
type builder struct {
	options
	target target
	out    io.Writer
}

// build takes Envoy's libraries from this machine if it can, because that needs no second registry.
func (b builder) build(ctx context.Context, hanse, envoy string) (v1.Image, error) {
	if b.base == "" {
		i, err := image.Hanse(b.name, hanse, envoy)
		if err == nil {
			_, _ = fmt.Fprintf(b.out, "linux/%s: using this machine's libraries\n", i.Architecture)
			return b.assemble(i, nil)
		}
		if !errors.Is(err, image.ErrNoLibraries) {
			return nil, err
		}
	}
	i, libraries := image.WithoutLibraries(b.name, hanse, envoy)
	base := cmp.Or(b.base, b.fallback)
	_, _ = fmt.Fprintf(b.out, "linux/%s: using the libraries of %s\n", i.Architecture, base)
	layers, err := b.baseLayers(ctx, base, i.Architecture, libraries)
	if err != nil {
		return nil, fmt.Errorf("cannot use the base image %s for linux/%s: set BASE to an image with glibc, or leave %[2]s out of ARCHITECTURES\n%w", base, i.Architecture, err)
	}
	return b.assemble(i, layers)
}

// baseLayers returns the layers of a base image in which Envoy can start.
func (b builder) baseLayers(ctx context.Context, base, architecture string, libraries []string) ([]v1.Layer, error) {
	reference, err := name.ParseReference(base, b.nameOptions()...)
	if err != nil {
		return nil, err
	}
	platform := v1.Platform{OS: "linux", Architecture: architecture}
	i, err := remote.Image(reference, remote.WithContext(ctx), remote.WithAuthFromKeychain(b.target), remote.WithPlatform(platform))
	if err != nil {
		return nil, err
	}
	// The platform selects only from an index. A single image is returned whatever it is for.
	config, err := i.ConfigFile()
	if err != nil {
		return nil, err
	}
	if config.Architecture != architecture {
		return nil, fmt.Errorf("it is only for %s", config.Architecture)
	}
	if err := requireFiles(i, libraries); err != nil {
		return nil, err
	}
	return i.Layers()
}

// requireFiles checks that an image has a file of each name, in any directory.
func requireFiles(i v1.Image, names []string) error {
	content := mutate.Extract(i)
	defer func() { _ = content.Close() }()
	missing := slices.Clone(names)
	for files := tar.NewReader(content); len(missing) > 0; {
		file, err := files.Next()
		if errors.Is(err, io.EOF) {
			return fmt.Errorf("it lacks %s", strings.Join(missing, ", "))
		}
		if err != nil {
			return err
		}
		missing = slices.DeleteFunc(missing, func(name string) bool { return name == path.Base(file.Name) })
	}
	return nil
}

// assemble returns an OCI image with the files of i on top of the given layers. The same files give the same digest.
func (b builder) assemble(i image.Image, layers []v1.Layer) (v1.Image, error) {
	for _, files := range i.Layers {
		layer, err := tarball.LayerFromOpener(opener(files))
		if err != nil {
			return nil, err
		}
		layers = append(layers, layer)
	}
	additions := make([]mutate.Addendum, len(layers))
	for n, layer := range layers {
		additions[n].Layer = layer
		// The two types have the same bytes, but some runtimes reject Docker's in an OCI manifest.
		if kind, _ := layer.MediaType(); kind == types.DockerLayer {
			additions[n].MediaType = types.OCILayer
		}
	}
	configured, err := mutate.ConfigFile(mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON), &v1.ConfigFile{
		OS: "linux", Architecture: i.Architecture, RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{
			Entrypoint: i.Entrypoint, User: i.User, Env: []string{image.SearchPath}, Labels: map[string]string{"org.opencontainers.image.revision": b.revision},
		},
	})
	if err != nil {
		return nil, err
	}
	return mutate.Append(configured, additions...)
}

// opener streams a layer each time that the library reads it, so that no temporary file is needed.
func opener(files []image.File) tarball.Opener {
	return func() (io.ReadCloser, error) {
		r, w := io.Pipe()
		go func() { w.CloseWithError(image.WriteLayer(w, files)) }()
		return r, nil
	}
}

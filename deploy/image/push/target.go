package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
)

// checkTimeout limits the wait for a registry that accepts connections but does not respond.
const checkTimeout = 30 * time.Second

// target is the tag that is pushed, with the credentials for its registry.
type target struct {
	tag            name.Tag
	user, password string
}

// repositoryPath is the grammar of the OCI Distribution Specification. The library checks only the characters.
var repositoryPath = regexp.MustCompile(`^[a-z0-9]+(([./_]|__|-+)[a-z0-9]+)*$`)

// newTarget requires a registry and a tag, so that an incomplete name is never pushed to Docker Hub or as "latest".
func newTarget(o options) (target, error) {
	const form = "use the form IMAGE=registry.example.org/hanse:1, with a registry, a lowercase repository and a tag"
	if o.name == "" {
		return target{}, errors.New("IMAGE is not set: " + form)
	}
	tag, err := name.NewTag(o.name, append(o.nameOptions(), name.StrictValidation)...)
	if err != nil || !repositoryPath.MatchString(tag.RepositoryStr()) {
		return target{}, fmt.Errorf("invalid image name %q: %s", o.name, form)
	}
	if (o.user == "") != (o.password == "") {
		return target{}, errors.New("set both REGISTRY_USER and REGISTRY_PASSWORD, or neither")
	}
	return target{tag, o.user, o.password}, nil
}

func (o options) nameOptions() []name.Option {
	if o.plainHTTP {
		return []name.Option{name.Insecure}
	}
	return nil
}

// Resolve implements authn.Keychain. The given password is only for the target's registry, not for that of a base image.
func (t target) Resolve(r authn.Resource) (authn.Authenticator, error) {
	if t.user != "" && r.RegistryStr() == t.tag.RegistryStr() {
		return &authn.Basic{Username: t.user, Password: t.password}, nil
	}
	return authn.DefaultKeychain.Resolve(r)
}

// check starts an upload, which proves that the registry is reachable and accepts the credentials.
func (t target) check() error {
	limited := remote.DefaultTransport.(*http.Transport).Clone()
	limited.ResponseHeaderTimeout = checkTimeout
	return t.explain(remote.CheckPushPermission(t.tag, t, limited))
}

// push writes the images and an index of them, and returns the index's digest. The tag changes last.
func (t target) push(ctx context.Context, images []v1.Image) (v1.Hash, error) {
	var index v1.ImageIndex = empty.Index
	for _, i := range images {
		config, err := i.ConfigFile()
		if err != nil {
			return v1.Hash{}, err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: i, Descriptor: v1.Descriptor{Platform: config.Platform()}})
	}
	if err := remote.WriteIndex(t.tag, index, remote.WithContext(ctx), remote.WithAuthFromKeychain(t)); err != nil {
		return v1.Hash{}, t.explain(err)
	}
	return index.Digest()
}

// explain adds the remedy to an error from the registry, and puts the library's text on a second line.
func (t target) explain(err error) error {
	var response *transport.Error
	var certificate *tls.CertificateVerificationError
	var network net.Error
	registry := t.tag.RegistryStr()
	switch {
	case err == nil:
		return nil
	case errors.As(err, &response) && (response.StatusCode == http.StatusUnauthorized || response.StatusCode == http.StatusForbidden):
		return fmt.Errorf("%s\n%w", t.denial(), err)
	case errors.As(err, &certificate):
		return fmt.Errorf("the certificate of registry %s is not trusted: check the name, or add its CA to this machine's trust store\n%w", registry, err)
	case errors.As(err, &network):
		return fmt.Errorf("cannot reach registry %s: check the name, the port and HTTPS_PROXY, or set PLAIN_HTTP=1 if it has no TLS\n%w", registry, err)
	}
	return fmt.Errorf("cannot push %s\n%w", t.tag, err)
}

// denial tells missing credentials from rejected ones.
func (t target) denial() string {
	const login = "log in with docker or podman, or set REGISTRY_USER and REGISTRY_PASSWORD"
	repository := t.tag.Context()
	if t.user != "" {
		return fmt.Sprintf("user %s may not push to %s: check REGISTRY_PASSWORD and the user's permissions", t.user, repository)
	}
	if found, _ := t.Resolve(repository); found == authn.Anonymous {
		return fmt.Sprintf("registry %s requires credentials, and none were found: %s", repository.RegistryStr(), login)
	}
	return fmt.Sprintf("the stored credentials have expired or may not push to %s: %s", repository, login)
}

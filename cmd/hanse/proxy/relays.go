package proxy

import (
	"errors"
	"net/url"
	"strings"

	"github.com/spf13/pflag"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/connect"
	"github.com/hanse-mesh/hanse/internal/process"
)

// relayOptions holds the flags for sites without an inbound address, or without a direct way out.
type relayOptions struct {
	relay      bool
	via        []string
	httpsProxy string
	// proxy is httpsProxy after validation.
	proxy *url.URL
}

func (o *relayOptions) bind(f *pflag.FlagSet) {
	f.BoolVar(&o.relay, "relay", false, "with --gateway: also forward connections to other clusters' gateways that name this cluster in --relay-via")
	f.StringSliceVar(&o.via, "relay-via", nil, "with --gateway, if other clusters cannot connect to it: clusters with a --relay gateway, to which it opens tunnels")
	f.StringVar(&o.httpsProxy, "https-proxy", "", "http://[USER:PASSWORD@]HOST:PORT of an HTTP proxy for the gateways and relays that are not reached directly (default: $HTTPS_PROXY, with $NO_PROXY)")
}

func (o *proxyOptions) validateRelays() error {
	switch r := o.relays; {
	case (r.relay || len(r.via) > 0) && !o.gateway:
		return process.UsageError("--relay and --relay-via require --gateway")
	case len(r.via) > 0 && r.relay:
		return process.UsageError("--relay cannot be combined with --relay-via: a relay needs an inbound address")
	case len(r.via) > 0 && o.gatewayAdv != "":
		return process.UsageError("--gateway-advertise cannot be combined with --relay-via: the relays' addresses are published instead")
	}
	if err := o.relays.parseProxy(); err != nil {
		return process.UsageError("%w", err)
	}
	for _, name := range o.relays.via {
		if err := model.ValidateLabel("--relay-via", name); err != nil {
			return process.UsageError("%w", err)
		}
	}
	return nil
}

func (o *relayOptions) register(g *model.WorkloadGateway) *model.WorkloadGateway {
	g.Relay, g.RelayVia = o.relay, strings.Join(o.via, ",")
	return g
}

func (o *relayOptions) parseProxy() (err error) {
	if o.httpsProxy == "" {
		return nil
	}
	if o.proxy, err = connect.ParseProxy("--https-proxy", o.httpsProxy); err == nil && o.proxy.Scheme != "http" && o.proxy.Scheme != "https" {
		return errors.New("--https-proxy must start with http:// or https://")
	}
	return err
}

func (o *relayOptions) proxies() connect.Proxies {
	if o.proxy == nil {
		return connect.FromEnvironment
	}
	return func(string) *url.URL { return o.proxy }
}

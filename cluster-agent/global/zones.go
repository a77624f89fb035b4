package global

import (
	"slices"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// The bounds of Zones, which come from requests without credentials.
const maxZones, maxZoneName = 16, 253

// Zones are the zones of a site's name servers, the one that was asked for last at the end.
type Zones []askedZone

type askedZone struct {
	// name is empty for a name server of a release that does not tell it.
	name string
	at   time.Time
}

// With returns the zones after a name server's request.
func (z Zones) With(name string, now time.Time) Zones {
	name = strings.ToLower(strings.Trim(name[:min(len(name), maxZoneName)], "."))
	z = append(slices.DeleteFunc(slices.Clone(z), func(o askedZone) bool { return o.name == name }), askedZone{name, now})
	return z[max(0, len(z)-maxZones):]
}

// Outside returns a problem for each name that none of the name servers that have asked since some time answers, unless external-dns publishes it.
func (z Zones) Outside(names []policy.GlobalName, since time.Time) (out []model.SiteProblem) {
	var zones []string
	for _, o := range z {
		if o.at.After(since) {
			zones = append(zones, o.name)
		}
	}
	slices.Sort(zones)
	for _, n := range names {
		covers := func(zone string) bool { return zone == "" || strings.HasSuffix("."+n.Spec.Hostname, "."+zone) }
		if len(zones) > 0 && !n.Spec.DNSEndpoint && !slices.ContainsFunc(zones, covers) {
			out = append(out, problem(model.ProblemGlobalName, n, "is outside the zones of this cluster's name servers, %q, so they refuse queries for it", zones))
		}
	}
	return out
}

package view

import (
	"cmp"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/catalog"
)

// Services merges the members' offers by service. wanted selects services; nil is all.
func (v *View) Services(wanted func(model.ServiceKey) bool) []Service {
	return v.services(wanted, v.importers())
}

// services leaves out who may import a service if callers is nil.
func (v *View) services(wanted func(model.ServiceKey) bool, callers *importers) []Service {
	found := map[model.ServiceKey]*Service{}
	for _, origin := range v.Published() {
		member := v.State.Clusters[origin.Name]
		records, _ := v.Catalog.Records(origin.Name)
		feed, refused := v.feed(origin), v.refusedKeys(origin.Name)
		for key, signed := range records {
			// What is not wanted is not even decoded.
			k, isService := model.CutRecordKey(key)
			if !isService || wanted != nil && !wanted(k) {
				continue
			}
			rec, err := v.decode(signed)
			if err != nil || rec.Service == nil || rec.Key() != key {
				continue
			}
			if found[k] == nil {
				found[k] = &Service{ServiceKey: k, Host: k.Host()}
			}
			one := offer(member, *rec.Service, feed)
			if one.Lost = v.isLost(member.Name); callers != nil && !refused[key] {
				one.ImportedBy = callers.of(member, k)
			}
			found[k].Offers = append(found[k].Offers, one)
		}
	}
	return sortServices(found)
}

// Offers returns a function that looks up the offers of one service, without their importers. It decodes no record
// that it is not asked for.
func (v *View) Offers() func(model.ServiceKey) []Offer {
	type published struct {
		origin catalog.Origin
		record model.SignedRecord
	}
	byKey := map[string][]published{}
	for _, origin := range v.Published() {
		records, _ := v.Catalog.Records(origin.Name)
		for key, record := range records {
			byKey[key] = append(byKey[key], published{origin: origin, record: record})
		}
	}
	return func(service model.ServiceKey) (out []Offer) {
		for _, p := range byKey[model.RecordKey(service)] {
			if rec, err := v.decode(p.record); err == nil && rec.Service != nil {
				one := offer(v.State.Clusters[p.origin.Name], *rec.Service, v.feed(p.origin))
				one.Lost = v.isLost(one.Cluster)
				out = append(out, one)
			}
		}
		slices.SortFunc(out, func(a, b Offer) int { return cmp.Compare(a.Cluster, b.Cluster) })
		return out
	}
}

// WithUnexported adds the services that agents have described to those of the catalog.
func (v *View) WithUnexported(exported []Service, records map[model.ClusterName][]model.ServiceRecord) []Service {
	found := map[model.ServiceKey]*Service{}
	for _, s := range exported {
		found[s.ServiceKey] = &s
	}
	for cluster, list := range records {
		for _, r := range list {
			if r.Service.Validate() != nil {
				continue
			}
			if found[r.Service] == nil {
				found[r.Service] = &Service{ServiceKey: r.Service, Host: r.Service.Host()}
			}
			one := offer(v.State.Clusters[cluster], r, &Feed{})
			one.Unexported = true
			found[r.Service].Offers = append(found[r.Service].Offers, one)
		}
	}
	return sortServices(found)
}

// refusedKeys returns the keys of the cluster's records that no cluster accepts, as far as this node knows: its agent may be connected to another one.
func (v *View) refusedKeys(cluster model.ClusterName) map[string]bool {
	out := map[string]bool{}
	for _, text := range v.Live.Refused(cluster) {
		key, _, _ := strings.Cut(text, ":")
		out[key] = true
	}
	return out
}

// offer returns a record as a part of a service that nobody may call yet.
func offer(member model.Cluster, rec model.ServiceRecord, feed *Feed) Offer {
	return Offer{
		Cluster: member.Name, Ports: orEmpty(rec.Ports), Capacity: orEmpty(rec.Capacity), Terminated: rec.Terminated, Identities: orEmpty(rec.Identities),
		ImportedBy: []model.ClusterName{}, AgeSeconds: feed.AgeSeconds, Stale: feed.Stale,
	}
}

func sortServices(found map[model.ServiceKey]*Service) []Service {
	out := make([]Service, 0, len(found))
	for _, s := range found {
		slices.SortStableFunc(s.Offers, func(a, b Offer) int { return strings.Compare(string(a.Cluster), string(b.Cluster)) })
		out = append(out, *s)
	}
	slices.SortFunc(out, func(a, b Service) int { return a.Compare(b.ServiceKey) })
	return out
}

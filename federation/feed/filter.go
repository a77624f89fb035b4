package feed

import (
	"maps"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/codec"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// Filter decides which records of one origin an importer may see. It is immutable.
type Filter struct {
	Origin   model.Cluster
	Importer model.ClusterName
	Rules    policy.ExportSet
	// Takes are the import rules.
	Takes []policy.ImportRule
	// Sees are the other clusters of which the rules let the importer see something: what Sees returns.
	Sees map[model.ClusterName]bool
	// Revision counts the changes of Rules and Takes, from 0 on, and SeesRevision those of Sees.
	Revision, SeesRevision int
	// Refused are the keys of refused records, with the reasons.
	Refused map[string]string
}

// Sees lists the clusters of which the rules let the importer see something. Verdicts on their gateways are its concern, whoever made
// them; verdicts on others would tell it who calls whom.
func Sees(rules policy.ExportSet, takes []policy.ImportRule, members map[model.ClusterName]model.Cluster, importer model.ClusterName) map[model.ClusterName]bool {
	out := map[model.ClusterName]bool{}
	for name, c := range members {
		if rules.Anything(c, importer) && policy.AdmitsAnything(takes, importer, name) {
			out[name] = true
		}
	}
	return out
}

// terms are the parts of a Filter that tell whether another one of the same importer decides alike.
type terms struct {
	revision, seesRevision int
	incarnation            uint64
	namespaces             []string
	refused                map[string]string
}

func (f Filter) terms() terms {
	return terms{f.Revision, f.SeesRevision, f.Origin.Incarnation, f.Origin.ExportNamespaces, f.Refused}
}

func (t terms) equal(o terms) bool {
	return t.revision == o.revision && t.seesRevision == o.seesRevision && t.incarnation == o.incarnation &&
		slices.Equal(t.namespaces, o.namespaces) && maps.Equal(t.refused, o.refused)
}

// service reports whether a key is that of a service which the importer may see.
func (f Filter) service(key string) bool {
	if _, refused := f.Refused[key]; refused {
		return false
	}
	namespace, name, ok := cutServiceKey(key)
	service := model.ServiceKey{Namespace: namespace, Name: name}
	return ok && policy.Exports(f.Rules.About(namespace), f.Origin, service, f.Importer) && policy.Admits(f.Takes, f.Importer, f.Origin.Name, service)
}

// verdicts reports whether a record has verdicts which the importer may see and can use, even if it sees no service of the prober.
func (f Filter) verdicts(r model.SignedRecord) bool {
	judged, ok := model.CutVerdictKey(r.Key)
	_, refused := f.Refused[r.Key]
	return ok && !refused && judged != f.Origin.Name && f.Sees[judged]
}

// keep reports whether a record goes to the importer; gateways says whether those do, which is when there is a service behind them, or a relay among them. The
// status of a cluster goes to none.
func (f Filter) keep(r model.SignedRecord, gateways bool) bool {
	switch _, refused := f.Refused[r.Key]; r.Key {
	case model.GatewaysKey:
		return !refused && (gateways || codec.OffersRelay(r.Record))
	case model.GlobalKey:
		return !refused
	}
	return f.service(r.Key) || f.verdicts(r)
}

// cutServiceKey reverses model.RecordKey.
func cutServiceKey(key string) (namespace, name string, ok bool) {
	kind, rest, _ := strings.Cut(key, "/")
	namespace, name, ok = strings.Cut(rest, "/")
	return namespace, name, ok && key == model.RecordKey(model.ServiceKey{Namespace: namespace, Name: name}) && kind != ""
}

package gather

import (
	"crypto/x509"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/diagnose"
	"github.com/hanse-mesh/hanse/federation/monitor"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/federation/view"
)

// ReportNodes joins what one node says of all with what each says of itself.
func ReportNodes(nodes []rest.NodeView, views []NodeView) []diagnose.Node {
	out := make([]diagnose.Node, len(nodes))
	for i, n := range nodes {
		self := Known(nodeSelf(views[i]), views[i].Err)
		// Whoever answers is alive, whatever the others take him for.
		n.Alive = n.Alive || self.Had()
		out[i] = diagnose.Node{Node: n, Self: self}
	}
	return out
}

func nodeSelf(v NodeView) diagnose.NodeSelf {
	self := diagnose.NodeSelf{
		Version: v.Status.Version, CommandVersion: v.Status.CommandVersion,
		Troubles: v.Status.Troubles, TroubleCodes: v.Status.TroubleCodes, Installed: v.Status.Installed,
		Leader: v.Status.Leader, Unreached: v.Status.Unreached,
		Clock: NodeClock(v.Status.Now, v.met), Certificate: validity(v.met.Certificate, v.Status.Certificates),
	}
	if seconds, err := strconv.ParseFloat(v.met.Header.Get(rest.AgeHeader), 64); err == nil {
		self.Behind = time.Duration(seconds * float64(time.Second))
	}
	self.Refused = monitor.RefusedLately(v.refusals, v.Status.Now)
	for _, p := range v.providers {
		self.Providers = append(self.Providers, diagnose.Provider{Name: p.Provider, Held: !p.FetchedAt.IsZero(), Failure: p.Failure})
	}
	self.Sights = diagnose.SightsOf(v.Clusters)
	return self
}

// NodeClock goes by what the node says, else by the header that every HTTP server sets, to the second.
func NodeClock(now time.Time, m Seen) diagnose.Known[diagnose.Clock] {
	if !now.IsZero() {
		return diagnose.Have(diagnose.ClockOf(now, 0, m.Sent, m.Received))
	}
	date, err := http.ParseTime(m.Header.Get("Date"))
	if err != nil {
		return diagnose.Lack[diagnose.Clock](diagnose.ErrNoTime.Error())
	}
	return diagnose.Have(diagnose.ClockOf(date, time.Second, m.Sent, m.Received))
}

// validity goes by the certificate that a node shows, else by what it says of it.
func validity(shown *x509.Certificate, said []model.CertificateExpiry) diagnose.Known[diagnose.Validity] {
	if shown != nil {
		return diagnose.Have(diagnose.Validity{From: shown.NotBefore, Until: shown.NotAfter})
	}
	if v, known := rest.ReportCertificate(said); known {
		return diagnose.Have(v)
	}
	return diagnose.Lack[diagnose.Validity]("this node's release exposes it only over TLS: use a token instead of --socket")
}

var errNoNodeTold = errors.New("no node reported them")

// ReportClusters joins what the nodes hold of each cluster: the newest state, and all that any of them complains of.
func ReportClusters(views []NodeView) ([]diagnose.Cluster, error) {
	found := map[model.ClusterName]*diagnose.Cluster{}
	told := false
	for _, v := range views {
		told = told || v.Err == nil
		for _, c := range v.Clusters {
			joined := found[c.Name]
			if joined == nil {
				joined = &diagnose.Cluster{Cluster: view.Cluster{Cluster: c.Cluster}}
				found[c.Name] = joined
			}
			joined.Refused = append(joined.Refused, c.Refused...)
			if c.Feed != nil && (joined.Feed == nil || c.Feed.AgeSeconds < joined.Feed.AgeSeconds) {
				joined.Feed, joined.Gateways, joined.Status, joined.LocalDrain = c.Feed, c.Gateways, c.Status, c.LocalDrain
			}
		}
	}
	if !told {
		return nil, errNoNodeTold
	}
	out := make([]diagnose.Cluster, 0, len(found))
	for _, c := range found {
		slices.Sort(c.Refused)
		c.Refused = slices.Compact(c.Refused)
		out = append(out, *c)
	}
	slices.SortFunc(out, func(a, b diagnose.Cluster) int { return strings.Compare(string(a.Name), string(b.Name)) })
	return out, nil
}

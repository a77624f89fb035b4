// Package topology owns the decisions of 'hanse install' and 'hanse uninstall': what each cluster is named and runs, which settings it keeps, which nodes
// vote, and which loss stops writes.
package topology

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/nodename"
)

const (
	// fewestVoters is the smallest number of voters that tolerates the loss of one. One cluster may have them all.
	fewestVoters = nodename.MostPerCluster
	// mostVoters bounds the clusters that get a voter, because each further voter slows writes down.
	mostVoters = 5
)

var (
	// ErrInput marks an error in the command's arguments.
	ErrInput = errors.New("invalid input")
	// ErrConflict marks a request that contradicts what the clusters or the federation have.
	ErrConflict = errors.New("installation conflict")
)

// Target is a kubeconfig context. Name is the cluster's name in the federation, if the operator gave one.
type Target struct{ Name, Context string }

// ParseTargets reads a list of CONTEXT and NAME=CONTEXT.
func ParseTargets(items []string) ([]Target, error) {
	if len(items) == 0 {
		return nil, errors.New("name the kubeconfig contexts of the clusters, for example eu,us,ap")
	}
	var out []Target
	for _, item := range items {
		t := Target{Context: item}
		if name, context, named := strings.Cut(item, "="); named {
			if err := checkName(name); err != nil {
				return nil, err
			}
			t = Target{name, context}
		}
		if t.Context == "" {
			return nil, errors.New("a context's name is empty")
		}
		if slices.ContainsFunc(out, func(o Target) bool { return o.Context == t.Context }) {
			return nil, fmt.Errorf("context %s is named twice", t.Context)
		}
		out = append(out, t)
	}
	return out, nil
}

// checkName rejects a cluster name that is not valid, or that is too long for the names of its nodes.
func checkName(name string) error {
	return cmp.Or(model.ValidateLabel("the cluster's name", name), model.ValidateLabel("the node's name", name+"-0"))
}

// Cluster is a Kubernetes cluster's state before any change.
type Cluster struct {
	Target
	// ID is the same for all contexts of one cluster. Region is that of its Kubernetes nodes. Either may be empty.
	ID, Region string
	// Record is nil unless 'hanse install' has run here. Other then says what else of Hanse the cluster has, if anything.
	Record *Record
	Other  string
}

// Started reports whether the cluster is bound to a federation, so that its nodes may have state.
func (c Cluster) Started() bool { return c.Record != nil && c.Record.Pin != "" }

// Record is the part of an installation that one cluster stores, so that any machine can resume it.
type Record struct {
	Federation string `json:"federation"`
	// Pin is the SHA-256 of the federation's first root certificate, in hex. Without it, no node has started in this cluster.
	Pin     string `json:"pin,omitempty"`
	Cluster string `json:"cluster"`
	Region  string `json:"region"`
	// Founding is set in the first cluster for as long as the seed may exist. Nothing joins meanwhile, so a lost volume cannot split the federation.
	Founding bool `json:"founding,omitempty"`
	// Ending is set once the whole federation is being uninstalled.
	Ending bool `json:"ending,omitempty"`
	// Nodes is the number of federation nodes. Replica is whether they join without a vote.
	Nodes     int      `json:"nodes"`
	Replica   bool     `json:"replica,omitempty"`
	Addresses []string `json:"addresses,omitempty"`
	// WithoutNode names the clusters that run no node. Every record has all, so that a rebuilt cluster gets none.
	WithoutNode []string `json:"withoutNode,omitempty"`
	// Shared is inherited by clusters that are added later. Values are chart values of this cluster alone, and take precedence.
	Shared Settings       `json:"shared"`
	Values map[string]any `json:"values,omitempty"`
	// Labels are those of a rebuilt cluster's predecessor, from the end of its membership until the cluster has joined.
	Labels map[string]string `json:"labels,omitempty"`
	// Previous has the settings that last worked, until an update has finished in this cluster.
	Previous *Revision `json:"previous,omitempty"`
}

// NodeName returns the name of the cluster's n-th federation node.
func (r Record) NodeName(n int) string { return nodename.Of(r.Cluster, n) }

// NodeNames returns the names of the cluster's federation nodes.
func (r Record) NodeNames() (names []string) {
	for n := range r.Nodes {
		names = append(names, r.NodeName(n))
	}
	return names
}

// Plan returns the record that each cluster is to have. If none has a pin, it founds a federation.
func Plan(req Request, clusters []Cluster) ([]Record, error) {
	held, err := Held(clusters)
	if err != nil {
		return nil, err
	}
	held.Pin = cmp.Or(held.Pin, req.Pin)
	if err := req.checkFederation(held); err != nil {
		return nil, err
	}
	var out []Record
	for _, c := range clusters {
		r, err := c.named(req.Federation, held.Shared)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(out, func(o Record) bool { return o.Cluster == r.Cluster }) {
			return nil, fmt.Errorf("%w: two clusters are named %s", ErrInput, r.Cluster)
		}
		if !c.Started() {
			r.Pin = held.Pin
		}
		if err := req.applyTo(&r); err != nil {
			return nil, err
		}
		if err := r.setRegion(c.Started()); err != nil {
			return nil, err
		}
		if c.Started() {
			r.beginUpdate(c.Record.Revision())
		}
		out = append(out, r)
	}
	if err := req.placeNodes(out, clusters, held.Pin); err != nil {
		return nil, err
	}
	return out, cmp.Or(req.check(out), req.checkChoice(out, clusters))
}

// Held returns a record of the installation that the clusters share, if possible one with a pin; the zero value if they have none.
func Held(clusters []Cluster) (held Record, _ error) {
	for n, c := range clusters {
		if first := slices.IndexFunc(clusters, func(o Cluster) bool { return o.ID == c.ID }); c.ID != "" && first < n {
			return held, fmt.Errorf("%w: contexts %s and %s are the same cluster", ErrInput, clusters[first].Context, c.Context)
		}
		switch r := c.Record; {
		case r == nil && c.Other != "":
			return held, fmt.Errorf("%w: context %s has %s, which 'hanse install' did not create: "+
				"update it with 'hanse cluster join' or Helm, or run 'hanse uninstall' for it first",
				ErrConflict, c.Context, c.Other)
		case r == nil:
		case held.Federation != "" && r.Federation != held.Federation, held.Pin != "" && r.Pin != "" && r.Pin != held.Pin:
			return held, fmt.Errorf("%w: clusters %s (%s) and %s (%s) belong to different federations", ErrConflict, held.Cluster, held.Federation, r.Cluster, r.Federation)
		case held.Federation == "", held.Pin == "" && r.Pin != "":
			held = *r
		}
	}
	return held, nil
}

// named returns the cluster's record, or a new one with the shared settings.
func (c Cluster) named(federation string, shared Settings) (Record, error) {
	switch r := c.Record; {
	case r == nil:
	case r.Ending:
		return Record{}, fmt.Errorf("%w: cluster %s is partly uninstalled: run 'hanse uninstall' again first", ErrConflict, r.Cluster)
	case c.Name != "" && c.Name != r.Cluster:
		return Record{}, fmt.Errorf("%w: context %s is installed as cluster %s, and cannot be renamed to %s", ErrConflict, c.Context, r.Cluster, c.Name)
	default:
		return *r, nil
	}
	name := cmp.Or(c.Name, c.Context)
	if err := checkName(name); err != nil {
		return Record{}, fmt.Errorf("%w: %w; name the cluster with --contexts NAME=%s", ErrInput, err, c.Context)
	}
	region := c.Region
	if model.ValidateLabel("region", region) != nil {
		region = name
	}
	return Record{Federation: federation, Cluster: name, Region: region, Shared: shared}, nil
}

// rank returns the number of clusters that get their nodes before the n-th.
func rank(clusters []Cluster, n int) (before int) {
	for i, c := range clusters {
		if i < n || c.Started() {
			before++
		}
	}
	return before
}

// place decides the nodes of a cluster that has none yet. Two clusters cannot tolerate the loss of either, so the first gets all voters and at least
// tolerates the loss of a pod.
func (r *Record) place(founder bool, rank, clusters int) {
	r.Founding, r.Nodes, r.Addresses = founder, 1, nil
	r.Replica = !founder && (clusters < fewestVoters || rank >= mostVoters)
	if founder && clusters < fewestVoters {
		r.Nodes = fewestVoters
	}
}

// CheckAddresses rejects load balancers that give two nodes the same address.
func CheckAddresses(records []Record) error {
	owners := map[string]string{}
	for _, r := range records {
		for n, address := range r.Addresses {
			if other, taken := owners[address]; taken {
				return fmt.Errorf("%w: the load balancers of nodes %s and %s both have the address %s: give the clusters separate address pools", ErrConflict, other,
					r.NodeName(n), address)
			}
			owners[address] = r.NodeName(n)
		}
	}
	return nil
}

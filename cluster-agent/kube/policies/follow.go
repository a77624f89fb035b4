package policies

import (
	"context"
	"fmt"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// waits reports whether some object was accepted that not every Envoy is known to follow.
func (k *Keeper) waits() bool { return k.newest() > 0 }

// newest returns the index of the newest change that Envoys may not follow yet; 0 if there is none.
func (k *Keeper) newest() uint64 {
	var out uint64
	for _, v := range k.verdicts {
		if v.result.Refused == "" && !v.programmed {
			out = max(out, v.result.Index)
		}
	}
	return out
}

// look asks which Envoys follow.
func (k *Keeper) look(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	clusters, err := k.cfg.Federation.Followed(ctx, k.newest())
	for _, v := range k.verdicts {
		if v.result.Refused != "" || v.programmed {
			continue
		}
		v.looked = true
		if err != nil {
			v.waiting = "no federation node reports which proxies have applied it"
			continue
		}
		v.waiting = waiting(v, clusters)
		v.programmed = v.waiting == ""
	}
	k.nextLook = k.cfg.Clock.Now().Add(k.looks.Next())
}

// maxNamed is the number of clusters that are named if their Envoys do not follow.
const maxNamed = 10

// waiting says which Envoys do not follow an object yet; empty if all do that are concerned.
func waiting(v *verdict, clusters []model.ClusterFollows) string {
	var out []string
	for _, c := range clusters {
		if !policy.EnforcedAt(v.result.Clusters, c.Cluster) {
			continue
		}
		switch {
		case c.Silent:
			out = append(out, fmt.Sprintf("cluster %s: its agent is not responding", c.Cluster))
		case c.Index < v.result.Index && len(c.Envoys) > 0:
			out = append(out, fmt.Sprintf("cluster %s: %d Envoys (%s)", c.Cluster, c.Waiting, strings.Join(c.Envoys, "; ")))
		case c.Index < v.result.Index:
			out = append(out, fmt.Sprintf("cluster %s: %d Envoys", c.Cluster, c.Waiting))
		}
	}
	if more := len(out) - maxNamed; more > 0 {
		out = append(out[:maxNamed], fmt.Sprintf("%d more clusters", more))
	}
	return strings.Join(out, ", ")
}

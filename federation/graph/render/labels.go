// Package render owns the text forms of a service graph: a tree for terminals, DOT and Mermaid.
//
// It is pure. Names come from workloads, so each form escapes them.
package render

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/graph"
)

func title(n graph.Node) string {
	switch {
	case n.Kind == graph.Other:
		return "other services"
	case n.Namespace == "":
		return "pods without a sidecar"
	case n.Kind == graph.Namespace:
		return n.Namespace
	case n.Name == "":
		return "clients in " + n.Namespace
	default:
		return n.Namespace + "/" + n.Name
	}
}

// remarks returns what is notable about a node.
func remarks(n graph.Node) []string {
	var out []string
	if n.Origin {
		out = append(out, "ORIGIN")
	}
	switch n.State {
	case graph.Error, graph.Warning:
		out = append(out, string(n.State))
	case graph.Unknown:
		out = append(out, "traffic data missing")
	case graph.OK, graph.Idle:
	}
	if n.Kind == graph.External {
		out = append(out, "external")
	}
	if n.Kind == graph.Ingress {
		out = append(out, "receives "+figures(graph.Edge{Traffic: n.Traffic}))
	}
	if n.Ready < n.Total {
		out = append(out, fmt.Sprintf("%d of %d ready", n.Ready, n.Total))
	}
	if r := n.Rollout; r != nil {
		out = append(out, fmt.Sprintf("%s %d%% in rollout %s (%s)", r.Role, r.Weight, r.Name, r.Phase))
	}
	return out
}

// figures describes an edge.
func figures(e graph.Edge) string {
	t := e.Traffic
	var out []string
	add := func(applies bool, format string, values ...any) {
		if applies {
			out = append(out, fmt.Sprintf(format, values...))
		}
	}
	add(t.Requests > 0, "%.1f req/s", t.Requests)
	add(t.Connections > 0, "%.1f conn/s", t.Connections)
	add(t.Requests == 0 && t.Open > 0, "%d open", t.Open)
	add(t.Sent+t.Received > 0, "%s", byteRate(t.Sent+t.Received))
	add(t.Failing > 0, "%.1f%% errors", 100*t.Failing/max(t.Rate(), t.Failing))
	add(t.Rejected > 0, "%.1f%% rejected", 100*t.Rejected/t.Rate())
	add(t.Cancelled > 0, "%.1f%% cancelled", 100*t.Cancelled/t.Rate())
	add(t.P99 > 0, "p99 %d ms", t.P99)
	add(e.Encryption != "", "%s", map[graph.Encryption]string{graph.MTLS: "mTLS", graph.PartialMTLS: "mTLS between clusters", graph.TLS: "TLS"}[e.Encryption])
	add(len(e.Via) > 0, "via %s", model.FewNames(e.Via))
	add(e.Detour != "", "%s", e.Detour)
	return strings.Join(out, ", ")
}

func byteRate(amount float64) string {
	unit := "B"
	for _, larger := range []string{"KiB", "MiB", "GiB"} {
		if amount >= 1024 {
			amount, unit = amount/1024, larger
		}
	}
	return fmt.Sprintf("%.1f %s/s", amount, unit)
}

// gaps returns the notes on a graph's missing data, and on its time if it is a past one.
func gaps(g graph.Graph) []string {
	var out []string
	if g.Past != nil {
		out = append(out, fmt.Sprintf("the minute from %s, of which %d s were recorded: each edge shows its worst ten seconds", g.Past.At.UTC().Format(time.RFC3339), g.Past.Seconds))
		if g.Past.Shortened {
			out = append(out, "the least used services and edges of this minute were not stored")
		}
	}
	for _, c := range g.Clusters {
		if c.Missing != "" {
			out = append(out, fmt.Sprintf("traffic data from cluster %s is missing: %s", c.Name, c.Missing))
		}
	}
	if g.By == graph.ByNamespace {
		out = append(out, "requests inside a namespace are not shown")
	}
	if g.OmittedNodes+g.OmittedEdges > 0 {
		out = append(out, fmt.Sprintf("%d nodes and %d edges are not shown: select a service or a namespace", g.OmittedNodes, g.OmittedEdges))
	}
	return out
}

// lines joins the texts that are not empty, each escaped, with a separator.
func lines(escape func(string) string, separator string, texts ...string) string {
	texts = slices.DeleteFunc(slices.Clone(texts), func(s string) bool { return s == "" })
	for i, text := range texts {
		texts[i] = escape(printable(text))
	}
	return strings.Join(texts, separator)
}

// printable replaces the characters that would end a line or control a terminal.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
}

package cli

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/cmd/hanse/cli/output"
	"github.com/hanse-mesh/hanse/federation/diagnose"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/gateway/explain"
)

// recentLine says what became of recent calls; empty if there were none.
func recentLine(e rest.Explanation) string {
	if e.Recent == nil {
		return ""
	}
	r := e.Recent
	text := fmt.Sprintf("within the last minute: %s from cluster %s, of which %d failed", count(int(r.Calls), "request"), e.Cluster, r.Failed)
	if r.Rejected > 0 {
		text += fmt.Sprintf(" and %d were rejected", r.Rejected)
	}
	if r.Cancelled > 0 {
		text += fmt.Sprintf(" and %d were cancelled by the client", r.Cancelled)
	}
	if r.Moved > 0 {
		text += fmt.Sprintf("; %d were retried after a failing or full workload had refused them", r.Moved)
	}
	return text
}

// printExplanation shows what an agent explains, and what a node adds: what became of recent calls, and the faults that the calls have to do with.
func printExplanation(w io.Writer, e explain.Explanation, recent string, found ...diagnose.Finding) {
	client := string(e.Cluster)
	if e.Proxy != "" {
		client += "/" + e.Proxy
	}
	port := ""
	if e.Port != nil {
		port = fmt.Sprintf(" port %d/%s", e.Port.Number, e.Port.Protocol)
	}
	fmt.Fprintf(w, "requests from %s (%s) to %s%s: state index %d\n", client, e.Locality, e.Host, port, e.Index)
	fmt.Fprintln(w, strings.Map(output.Printable, e.Summary))
	if recent != "" {
		fmt.Fprintln(w, recent)
	}
	for _, l := range e.Elsewhere {
		fmt.Fprintf(w, "clients in %s are routed differently: %s\n", l.Locality, explain.SharesText(l.Shares))
	}
	section(w, "PROBLEMS", e.Problems)
	section(w, "FOUND BY HANSE CHECK", findingLines(found))
	printPermissions(w, e.Permissions)
	section(w, "FOREIGN CLIENTS", foreignLines(e.Foreign))
	section(w, "ROUTES", routeLines(e.Routes))
	printExternal(w, e.External)
	if e.External == nil {
		section(w, "POLICY", append([]string{e.Policy.Reason}, e.Policy.Shift...))
	}
	var traffic []string
	for _, s := range e.Traffic {
		traffic = append(traffic, s.Text())
	}
	section(w, "TRAFFIC", traffic)
	printPriorities(w, e)
	section(w, "WHAT IF", whatIfLines(e.WhatIf))
	if e.InForce != nil {
		section(w, "IN FORCE", inForceLines(e))
	}
}

func findingLines(found []diagnose.Finding) []string {
	var out []string
	for _, f := range found {
		if f.Cause != "" {
			f.Message += "; caused by " + f.Cause
		}
		out = append(out, fmt.Sprintf("%s %s: %s  [%s]", markOf(f), f.Subject, f.Message, f.Code))
	}
	return out
}

func printExternal(w io.Writer, e *explain.External) {
	if e == nil {
		return
	}
	lines := []string{"ExternalService " + e.Document + " defines its endpoints and allowed clients"}
	for i, step := range e.Steps {
		lines = append(lines, fmt.Sprintf("step %d: %s", i+1, strings.Join(step, ", ")))
	}
	section(w, "OUTSIDE THE FEDERATION", append(lines, e.Server))
}

func foreignLines(f *explain.ForeignAccess) (out []string) {
	if f == nil {
		return nil
	}
	for _, b := range f.Bundles {
		out = append(out, "trust domain "+b.TrustDomain+": "+explain.ForeignText(b))
	}
	if len(f.Addresses) == 0 || len(f.Servers) == 0 {
		return append(out, "they cannot connect: the cluster needs a gateway, and must export the service")
	}
	out = append(out, "connect with TLS 1.3 to "+strings.Join(f.Addresses, ", "))
	for _, s := range f.Servers {
		out = append(out, "send server name "+s.ServerName+", and expect "+strings.Join(s.Identities, " or "))
	}
	return out
}

func routeLines(list []explain.RouteRule) []string {
	var out []string
	for _, r := range list {
		out = append(out, fmt.Sprintf("%s: %s (%s, rule %d)", r.Calls, r.GoTo, r.Route, r.Rule))
	}
	return out
}

// whatIfLines returns the lines of WHAT IF: first the changes that would make a difference.
func whatIfLines(list []explain.WhatIf) []string {
	var out, same []string
	for _, i := range list {
		if i.Differs {
			out = append(out, i.Text)
		} else {
			same = append(same, "  - "+i.Change)
		}
	}
	if len(same) > 0 {
		out = append(append(out, "nothing would change for these clients if"), same...)
	}
	return out
}

// section prints a heading and its lines, or nothing if there are none. Control characters are replaced, as lines may contain texts from outside.
func section(w io.Writer, name string, lines []string) {
	if len(lines) == 0 {
		return
	}
	fmt.Fprintf(w, "\n%s\n", name)
	for _, l := range lines {
		fmt.Fprintf(w, "  %s\n", strings.Map(output.Printable, l))
	}
}

func printPermissions(w io.Writer, list []explain.Permission) {
	var lines []string
	for _, p := range list {
		switch {
		case p.Reason != "":
			lines = append(lines, fmt.Sprintf("%s: no: %s", p.Cluster, p.Reason))
			continue
		case len(p.Rules) > 0:
			by := "ExportRule " + strings.Join(p.Rules, ", ")
			if len(p.ImportRules) > 0 {
				by += " and ImportRule " + strings.Join(p.ImportRules, ", ")
			}
			lines = append(lines, fmt.Sprintf("%s: yes, by %s", p.Cluster, by))
		default:
			lines = append(lines, fmt.Sprintf("%s: yes, it is the clients' own cluster", p.Cluster))
		}
		lines = append(lines, "  accepts clients from "+strings.Join(p.Callers, ", "), "  server identities: "+strings.Join(p.Identities, ", "))
		if p.Authorization != nil {
			lines = append(lines, "  "+p.Authorization.Text)
		}
		for _, l := range p.Limits {
			lines = append(lines, "  limit: "+l)
		}
		for _, text := range p.Uncovered {
			lines = append(lines, "  "+text)
		}
	}
	section(w, "PERMISSION", lines)
}

func printPriorities(w io.Writer, e explain.Explanation) {
	var lines []string
	for i, p := range e.Priorities {
		lines = append(lines, fmt.Sprintf("priority %d: %s", i, p.Role))
		for _, g := range p.Groups {
			lines = append(lines, fmt.Sprintf("  %s (%s): weight %d, %s of requests", g.Cluster, g.Locality, g.Weight, explain.PercentText(g.SharePercent)))
			for _, f := range g.Facts {
				lines = append(lines, "    - "+f)
			}
			for _, x := range g.Endpoints {
				lines = append(lines, fmt.Sprintf("    %s: %s", x.Address, explain.PercentText(x.SharePercent)))
				for _, f := range x.Facts {
					lines = append(lines, "      - "+f)
				}
			}
		}
	}
	section(w, "ENDPOINTS", lines)
	lines = nil
	for _, l := range e.LeftOut {
		lines = append(lines, fmt.Sprintf("%s (%s): %s", l.Cluster, l.Locality, l.Reason))
	}
	section(w, "LEFT OUT", lines)
}

func inForceLines(e explain.Explanation) []string {
	f := e.InForce
	var out []string
	switch {
	case !f.Connected:
		out = append(out, "the proxy is not connected to its agent")
	case f.Acknowledged >= f.Derived && f.Newest && len(f.Nacks) == 0:
		out = append(out, fmt.Sprintf("yes: the proxy's Envoy has acknowledged everything up to index %d", f.Acknowledged))
	default:
		out = append(out, fmt.Sprintf("partly: the proxy's Envoy has acknowledged everything up to index %d of %d, but not the latest configuration", f.Acknowledged, f.Derived))
		if f.Reason != "" {
			out = append(out, f.Reason)
		}
	}
	for _, n := range f.Nacks {
		out = append(out, fmt.Sprintf("rejected since %s: %s: %s", n.At.UTC().Format(time.RFC3339), n.TypeURL, n.Reason))
	}
	if f.CertificateExpiresAt != nil {
		out = append(out, "its certificate expires at "+f.CertificateExpiresAt.Format(time.RFC3339))
	}
	return out
}

// Package finding owns the declaration of every kind of finding: its code, severity, meaning, remedy and page.
//
// It is pure, and imports nothing of Hanse, so that agents, proxies, the rules about policies and the diagnosis all
// read the same row. A new finding takes one row, in the file of its group, and the rule that reports it.
package finding

import (
	"maps"
	"slices"
	"time"
)

// Code names a kind of finding. Scripts rely on codes, so none ever changes its meaning.
type Code string

// manual is the address of the manual's pages.
const manual = "https://github.com/hanse-mesh/hanse/blob/main/docs/"

// Link returns the address of the code's entry in the reference.
func (c Code) Link() string { return manual + "reference/findings.md#" + string(c) }

// Severity is the level of a finding.
type Severity string

// The severities, worst first.
const (
	// Error is a fault that fails requests or changes now, or will with the next fault.
	Error Severity = "error"
	// Warning is a fault that costs redundancy or will become an error.
	Warning Severity = "warning"
	// Info is worth knowing, and may be intended.
	Info Severity = "info"
)

// Compare orders severities, the worst first.
func (s Severity) Compare(other Severity) int {
	order := []Severity{Error, Warning, Info}
	return slices.Index(order, s) - slices.Index(order, other)
}

// Group is what a finding is about.
type Group string

// The groups of 'hanse check'.
const (
	Traffic      Group = "traffic"
	Nodes        Group = "nodes"
	Clocks       Group = "clocks"
	Versions     Group = "versions"
	Certificates Group = "certificates"
	Feeds        Group = "feeds"
	Proxies      Group = "proxies"
	Gateways     Group = "gateways"
	Services     Group = "services"
	Policies     Group = "policies"
	Unseen       Group = "not looked at"
)

// Analysis is the group of the findings that only 'hanse policy analyze' reports.
const Analysis Group = "policy analysis"

// Groups lists the groups of 'hanse check' in the order in which they are shown.
func Groups() []Group {
	return []Group{
		Traffic, Nodes, Clocks, Versions, Certificates, Feeds, Proxies, Gateways, Services, Policies, Unseen,
	}
}

// Compare orders groups as Groups does.
func (g Group) Compare(other Group) int {
	order := Groups()
	return slices.Index(order, g) - slices.Index(order, other)
}

// Codes lists a group's codes in the order of the alphabet.
func (g Group) Codes() []Code {
	var out []Code
	for _, k := range All() {
		if k.Group == g {
			out = append(out, k.Code)
		}
	}
	return out
}

// Kind is what all findings of a code have in common.
type Kind struct {
	Code Code
	// Severity is the usual one. A rule may know better.
	Severity Severity
	Group    Group
	// Page is the page of the manual that explains the subject, such as "operations/upgrading". It can end in
	// the anchor of a section, as in "operations/production#clocks".
	Page string
	// Reported is set if agents, proxies or nodes send problems with this code. Grace is the time for which such a
	// problem must last before it is reported.
	Reported bool
	Grace    time.Duration
	// Analyzed is set if 'hanse policy analyze' reports it as well as 'hanse check'.
	Analyzed bool
	Meaning  string
	Remedy   string
	// InKubernetes, if set, replaces the remedy for Kubernetes clusters, which have no machine to log in to. Installed
	// replaces both for the nodes and clusters that 'hanse install' manages.
	InKubernetes, Installed string
}

// As returns the kind with another severity.
func (k Kind) As(s Severity) Kind {
	k.Severity = s
	return k
}

// After returns the kind with another grace period.
func (k Kind) After(grace time.Duration) Kind {
	k.Grace = grace
	return k
}

// WithRemedy returns the kind with another remedy.
func (k Kind) WithRemedy(remedy string) Kind {
	k.Remedy = remedy
	return k
}

// declared has all kinds. It changes only while the package is initialized.
var declared = map[Code]Kind{}

func declare(k Kind) Kind {
	if _, taken := declared[k.Code]; taken {
		panic("finding: " + k.Code + " is declared twice")
	}
	declared[k.Code] = k
	return k
}

// Of returns the kind with a code; the zero value if there is none.
func Of(c Code) Kind { return declared[c] }

// All lists the kinds by their codes.
func All() []Kind {
	var out []Kind
	for _, c := range slices.Sorted(maps.Keys(declared)) {
		out = append(out, declared[c])
	}
	return out
}

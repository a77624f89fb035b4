package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// Authorization tells what the authorization policies of the federation say of the callers at the service port in one cluster.
type Authorization struct {
	// Policies select the port there, by name.
	Policies []string `json:"policies"`
	// Allowed is false when every call is refused. Text tells why, or which requests are allowed.
	Allowed bool   `json:"allowed"`
	Text    string `json:"text"`
}

// authorization returns nil where no policy selects the port, or the port is not known.
func (x *explainer) authorization(cluster model.ClusterName) *Authorization {
	if x.port == nil || x.in.Facts.Policies == nil {
		return nil
	}
	policies, sharing := x.in.Facts.Policies.Authorization, x.sharing(cluster)
	port := sharing[0].Port
	a := &Authorization{Allowed: true}
	var tried []string
	for _, p := range policies {
		selected := func(s servicePort) bool { return p.Spec.Selects(cluster, s.service, s.Port) }
		if !slices.ContainsFunc(sharing, selected) {
			continue
		}
		a.Policies = append(a.Policies, p.Name)
		if !p.Spec.Enforced() {
			tried = append(tried, p.Name)
		}
	}
	if len(a.Policies) == 0 {
		return nil
	}
	if x.caller == nil {
		a.Text = fmt.Sprintf("AuthorizationPolicy %s depends on the client: name one as %s/PROXY", strings.Join(a.Policies, ", "), x.in.Facts.Cluster)
		return a
	}
	id := x.caller.SPIFFEID(x.in.Facts.TrustDomain)
	guard := func(dryRun bool) authz.CallerAccess {
		var guards []authz.Guard
		for _, s := range sharing {
			guards = append(guards, authz.GuardFor(x.in.Facts.Policies, x.in.Facts.Members, cluster, s.service, s.Port, dryRun))
		}
		return authz.Merge(port.Protocol, guards...).Caller(id)
	}
	is := guard(false)
	a.Allowed, a.Text = !is.Refused, accessText(is, id)
	if would := accessText(guard(true), id); would != a.Text {
		a.Text += fmt.Sprintf("; if dry-run policy %s were enforced: %s", strings.Join(tried, ", "), would)
	}
	if port.Protocol.IsHTTP() {
		a.Text += providersText(x.in.Facts.Policies, a.Policies)
	}
	return a
}

func accessText(a authz.CallerAccess, id string) string {
	switch {
	case a.Refused && a.Policy != "":
		return fmt.Sprintf("AuthorizationPolicy %s denies %s", a.Policy, id)
	case a.Refused:
		return fmt.Sprintf("no AuthorizationPolicy allows %s: add it to a rule of a policy with action Allow", id)
	}
	text := "all requests are allowed"
	if len(a.Only) > 0 {
		text = "allows only " + rulesText(a.Only)
	} else if a.Policy != "" {
		text += " by AuthorizationPolicy " + a.Policy
	}
	if len(a.Except) > 0 {
		text += ", but not " + rulesText(a.Except)
	}
	for _, ask := range a.Asked {
		text += askedText(ask)
	}
	for _, ask := range a.Asked {
		if slices.ContainsFunc(slices.Concat(a.Only, a.Except), authz.Guard{Asks: []authz.Ask{ask}}.Awaits) {
			text += "; the rules read headers as ExternalAuthorizer " + ask.Authorizer.Name + " sets them"
		}
	}
	return text
}

// askedText tells which requests need the word of an authorizer.
func askedText(a authz.Ask) string {
	agrees := fmt.Sprintf("if ExternalAuthorizer %s allows them", a.Authorizer.Name)
	if a.Authorizer.Spec.FailOpen {
		agrees += " or does not respond"
	}
	if slices.ContainsFunc(a.Rules, func(r authz.Rule) bool { return !r.Asks() }) {
		return fmt.Sprintf(", %s (%s)", agrees, a.Policy)
	}
	return fmt.Sprintf(", %s only %s", rulesText(a.Rules), agrees)
}

func rulesText(rules []authz.Rule) string {
	var out []string
	for _, r := range rules {
		for _, text := range ruleTexts(r) {
			out = append(out, fmt.Sprintf("%s (%s)", text, r.Policy))
		}
	}
	slices.Sort(out)
	return strings.Join(slices.Compact(out), ", ")
}

// ruleTexts describes the alternatives of a rule.
func ruleTexts(r authz.Rule) (out []string) {
	token := tokensText(r.Tokens)
	if len(r.NotTokens) > 0 {
		token = strings.TrimSpace(token + " unless " + tokensText(r.NotTokens))
	}
	if len(r.Requests) == 0 {
		return []string{strings.TrimSpace("requests " + token)}
	}
	for _, m := range r.Requests {
		out = append(out, strings.TrimSpace(requestText(m)+" "+token))
	}
	return out
}

func requestText(m policy.RequestMatch) string {
	parts := fieldTexts(m)
	for _, text := range fieldTexts(m.Excluded()) {
		parts = append(parts, "other than "+text)
	}
	return strings.Join(parts, " ")
}

// fieldTexts describes the fields that are not negated.
func fieldTexts(m policy.RequestMatch) []string {
	parts := []string{strings.Join(m.Methods, "|"), strings.Join(m.Paths, "|")}
	for _, h := range m.Headers {
		parts = append(parts, h.Name+": "+strings.Join(h.Values, "|"))
	}
	return slices.DeleteFunc(parts, func(p string) bool { return p == "" })
}

// authorizationProblems names the clusters whose servers refuse every call.
func (x *explainer) authorizationProblems() []string {
	var out []string
	for _, p := range x.of.Permissions {
		if p.Offered && p.Authorization != nil && !p.Authorization.Allowed {
			out = append(out, fmt.Sprintf("requests that arrive in cluster %s are denied: %s", p.Cluster, p.Authorization.Text))
		}
	}
	return out
}

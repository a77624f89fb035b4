package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// Misspelt names the one of the known services that was probably meant, if nobody offers a service of the name that was asked for. Whoever knows more services
// may call it again.
func (e *Explanation) Misspelt(known []model.ServiceKey) {
	offered := slices.ContainsFunc(e.Permissions, func(p Permission) bool { return p.Offered })
	if offered || e.External != nil {
		return
	}
	if e.DidYouMean != nil {
		e.DidYouMean, e.Problems = nil, e.Problems[1:]
		e.Summary = noDestination + strings.Join(e.Problems[:min(1, len(e.Problems))], "")
	}
	if slices.Contains(known, e.Service) {
		return
	}
	names, keys := make([]string, len(known)), map[string]model.ServiceKey{}
	for i, k := range known {
		names[i] = k.Path()
		keys[names[i]] = k
	}
	slices.Sort(names)
	asked := e.Service.Path()
	near, ok := policy.Nearest(asked, names)
	if !ok {
		return
	}
	meant := keys[near]
	e.DidYouMean = &meant
	text := fmt.Sprintf("no service %s is known here: did you mean %s?", asked, near)
	e.Problems = append([]string{text}, e.Problems...)
	e.Summary = noDestination + text
}

// known returns the services that the site knows.
func (x *explainer) known() []model.ServiceKey {
	var out []model.ServiceKey
	for _, w := range x.in.Facts.Workloads {
		if !w.Service.IsZero() {
			out = append(out, w.Service)
		}
	}
	for _, i := range x.in.Facts.Imports {
		out = append(out, i.Record.Service)
	}
	return out
}

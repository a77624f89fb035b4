package rest

import (
	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/federation/access"
)

// viewersMayTry is the sentence about dry runs in the API's description of writes of documents.
const viewersMayTry = "With dryRun=true, the viewer role is sufficient; a warning lists what the client is not allowed to write."

// permit refuses a plan that the caller may not carry out whole. A dry run changes nothing and shows nothing but documents, which every
// caller that gets here may read: there each document that the caller could not write carries a warning.
func (p *planned) permit(c access.Caller, dryRun bool) error {
	for _, n := range p.needs {
		err := c.May(n.verb, n.namespaces)
		switch {
		case err == nil:
		case !dryRun:
			return huma.Error403Forbidden(n.on.String() + ": " + err.Error())
		default:
			p.results[n.result].Warnings = append(p.results[n.result].Warnings, onlyTried(err))
		}
	}
	return nil
}

// OnlyTried begins the warning by which clients know that the real write would be denied. Released nodes send it too, so it must not change.
const OnlyTried = "only tried: "

// onlyTried returns the warning of a dry run for a change that the caller has no right to make.
func onlyTried(lacks error) string { return OnlyTried + lacks.Error() }

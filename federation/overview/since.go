package overview

import (
	"time"

	"github.com/hanse-mesh/hanse/api/finding"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/diagnose"
)

// Since remembers when faults were first seen. The zero value has seen nothing yet.
type Since map[fault]time.Time

// fault identifies a finding: there is one of each code and subject.
type fault struct {
	code    diagnose.Code
	subject string
	// origin is the cause of a finding about traffic. A victim that begins to fail by itself has a new problem.
	origin string
}

func faultOf(x diagnose.Finding) fault {
	if x.Group == finding.Traffic {
		return fault{x.Code, x.Subject, x.Cause}
	}
	return fault{code: x.Code, subject: x.Subject}
}

// Of returns when a finding was first seen; the zero time if nobody knows how old it is.
func (s Since) Of(x diagnose.Finding) time.Time { return s[faultOf(x)] }

// Seen returns what is remembered after another look. Faults that are gone are forgotten. at is the zero time if nobody knows how old new ones are.
func (s Since) Seen(at time.Time, findings []diagnose.Finding) Since {
	out := make(Since, len(findings))
	grown, explained := s.grown(), s.explained(findings)
	for _, x := range findings {
		f := faultOf(x)
		first, known := s[f]
		if !known {
			first, known = grown[stage{x.Code, clusterOf(x.Subject)}]
		}
		if !known {
			first, known = explained[x.Subject]
		}
		if !known {
			first = at
		}
		out[f] = first
	}
	return out
}

// explained returns since when the first of the faults is there that a loss explains: it is only known to be one when its agents have been silent for a while.
func (s Since) explained(findings []diagnose.Finding) map[string]time.Time {
	out := map[string]time.Time{}
	for _, x := range findings {
		if x.Group == finding.Traffic {
			// Its age is that of an earlier fault of the same subject, whose effects outlast it.
			continue
		}
		first, seen := s[faultOf(x)]
		if last, known := out[x.Cause]; x.Cause != "" && seen && (!known || first.Before(last)) {
			out[x.Cause] = first
		}
	}
	return out
}

// nextStages has the codes that faults of a cluster get when they last: they stay one trouble, with one beginning. A dead gateway is forgotten after a while.
var nextStages = map[diagnose.Code]diagnose.Code{feedSilent: feedStale, unreached: noGateway, gatewaysOut: noGateway}

// stage is what a trouble of a cluster has come to.
type stage struct {
	code    diagnose.Code
	cluster model.ClusterName
}

// grown returns since when the troubles are there that may have come to their next stage. A cluster has been without a gateway since it lost the last one.
func (s Since) grown() map[stage]time.Time {
	out := map[stage]time.Time{}
	for f, first := range s {
		if next, grows := nextStages[f.code]; grows {
			at := stage{next, clusterOf(f.subject)}
			if last, known := out[at]; !known || first.After(last) {
				out[at] = first
			}
		}
	}
	return out
}

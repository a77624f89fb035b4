package state

import "github.com/hanse-mesh/hanse/api/model"

// checkedCommits is the first version whose commit Apply checks. Earlier ones must replay as they were applied.
const checkedCommits = 9

// commitUpgrade lets each node be sent commands of the version. Until then the nodes' entries name the version of the build before, which can therefore run
// again: it finds nothing that it does not know.
func (s *State) commitUpgrade(c CommitUpgrade) (bool, error) {
	if c.Version > model.CurrentVersion {
		return false, refuse(Invalid, "command version %d is not known: the newest is %d",
			c.Version, model.CurrentVersion)
	}
	for _, n := range s.view.NodeList() {
		// The node has joined, or was rolled back, since the proposer asked all nodes.
		if c.Version >= checkedCommits && n.ProtocolMax < c.Version {
			return false, refuse(Conflict, "node %s has not announced the new release: upgrade it", n.Name)
		}
	}
	changed := false
	for name, n := range s.view.Nodes {
		if n.CommandMax < c.Version {
			n.CommandMax, changed = c.Version, true
			s.touch(model.KindNode, name)
			own(s, nodes, &s.view.Nodes)[name] = n
		}
	}
	return changed, nil
}

package state

import (
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// setNodeRole gives a node another role. Whether it is fit for that is the leader's to judge: the state knows nothing of who lives.
func (s *State) setNodeRole(c SetNodeRole) (bool, error) {
	n, ok := s.view.Nodes[c.Name]
	switch {
	case !ok:
		return false, refuse(NotFound, "there is no node %.80q", c.Name)
	case n.Replica == c.Replica:
		return false, nil
	case c.Replica && s.view.Voters() == 1:
		return false, refuse(Conflict, "node %s is the last voter: a federation needs at least one", c.Name)
	}
	s.touch(model.KindNode, c.Name)
	n.Replica = c.Replica
	own(s, nodes, &s.view.Nodes)[c.Name] = n
	return true, nil
}

// Recovered returns the state in which a federation goes on of which one node is left: that node votes, the others are removed with their tokens. The index
// is that of the change, which is no entry of a log; actor is who has made it. revoke is as for Refound.
func (v *View) Recovered(survivor string, index uint64, at time.Time, actor model.Actor, revoke ...model.Ref) (*View, error) {
	if _, known := v.Nodes[survivor]; !known {
		return nil, refuse(NotFound, "node %s is not in the federation's state", survivor)
	}
	s := Restore(v, nil)
	if err := s.withdraw(revoke); err != nil {
		return nil, err
	}
	if _, err := s.setNodeRole(SetNodeRole{Name: survivor}); err != nil {
		return nil, err
	}
	for _, n := range v.NodeList() {
		if n.Name == survivor {
			continue
		}
		if _, err := s.removeNode(n.Name, at); err != nil {
			return nil, err
		}
	}
	s.record(index, Entry{Version: model.CurrentVersion, At: at, Actor: actor})
	s.view.Index = index
	return s.View(), nil
}

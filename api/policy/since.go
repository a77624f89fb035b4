package policy

// Novelty is the newest kind, field or value that a policy uses. Nodes reject the policy until the upgrade to its
// version is committed, because a process of the previous release would ignore the whole policy.
type Novelty struct {
	// Version is a model.CurrentVersion; 0 if the previous release knows all of the policy.
	Version uint32
	// Name is the kind, or the path of the field.
	Name string
}

// Novelty returns the newest part of the document.
func (d Document) Novelty() Novelty {
	newest := inspect(d.Policy, false).newest
	if since := d.Kind.Descriptor().Since; since > 0 && since >= newest.Version {
		return Novelty{Version: since, Name: "kind " + string(d.Kind)}
	}
	return newest
}

// since records that the value at the current path needs a version. The walk calls it for the tag of that name, and a
// check method for a new value of a released field.
func (c *checker) since(version uint32) {
	if version > c.newest.Version {
		c.newest = Novelty{Version: version, Name: c.at()}
	}
}

package site

import "github.com/hanse-mesh/hanse/api/policy"

// EnrolmentRules returns the rules of all clusters; known is false until the federation's state has arrived or was loaded.
func (c *Core) EnrolmentRules() (rules []policy.EnrolmentRule, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return policy.Of[policy.EnrolmentRule](c.policies.Set()), c.view != nil
}

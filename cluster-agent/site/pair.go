package site

// PairStatus is what one of a VM site's two agents knows of both.
type PairStatus struct {
	// Active is true if this agent holds the lease. Other is the address of the other one.
	Active bool   `json:"active"`
	Other  string `json:"other,omitempty"`
	// Current is true while the standby may take over by itself.
	Current bool   `json:"current"`
	Problem string `json:"problem,omitempty"`
	// Unfit has the reasons why a current standby would not serve as the active agent does, which reports them.
	Unfit []string `json:"unfit,omitempty"`
}

// Promotion is the request of 'hanse agent promote'.
type Promotion struct {
	Force bool `json:"force"`
}

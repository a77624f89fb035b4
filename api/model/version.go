package model

import "slices"

// CurrentVersion numbers this release's stream protocols and Raft commands. A process works with processes of this
// version and of PreviousVersion. Whatever the previous release does not know is rejected until the upgrade is
// committed, so nothing has a second form for it.
const (
	CurrentVersion  = 9
	PreviousVersion = CurrentVersion - 1
	// PreviousRelease is the release with PreviousVersion.
	PreviousRelease = "0.5.0"
)

// UpgradeFirst is the remedy for a program that is older than PreviousRelease.
const UpgradeFirst = "upgrade it to " + PreviousRelease + " first, with the manual of that release"

// Unsupported follows the name of such a program in a message.
const Unsupported = "runs a release before " + PreviousRelease + ": " + UpgradeFirst

// lastFeature is the entry of SiteStatus.Enforces that agents before PreviousRelease lack.
const lastFeature = "AuthorizationPolicy/anonymous-suffixes"

// AgentProtocol returns the newest version that the site's agents support; 0 if that is older than PreviousVersion.
func (s *SiteStatus) AgentProtocol() uint32 {
	// 0.5.0 sends no version.
	if s.Protocol == 0 && slices.Contains(s.Enforces, lastFeature) {
		return PreviousVersion
	}
	return s.Protocol
}

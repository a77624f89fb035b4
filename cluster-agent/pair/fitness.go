package pair

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// maxSkew is the largest difference between the agents' clocks that is not reported.
const maxSkew = 5 * time.Second

// profile is a standby's description of how it would serve.
type profile struct {
	// Protocol is the standby's model.CurrentVersion. 0.5.0 sends none.
	Protocol uint32            `json:"protocol,omitempty"`
	Settings map[string]string `json:"settings,omitempty"`
	Time     time.Time         `json:"time,omitzero"`
	// Obstacles are the failures of the standby's own checks.
	Obstacles []string `json:"obstacles,omitempty"`
}

// SetObstacles takes the failures of a standby's own checks, for the active agent to report.
func (p *Pair) SetObstacles(texts []string) { p.locked(func() { p.obstacles = texts }) }

func (p *Pair) profile() profile {
	p.mu.Lock()
	defer p.mu.Unlock()
	return profile{
		Protocol: model.CurrentVersion, Settings: p.cfg.Settings, Time: p.cfg.Clock.Now(), Obstacles: p.obstacles,
	}
}

// notePeer takes the result of a push.
func (p *Pair) notePeer(standby profile, failure error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.peerProtocol = 0
	if failure == nil {
		p.peerProtocol = max(model.PreviousVersion, standby.Protocol)
	}
}

// Protocol returns the newest version that both agents support. A standby that is not responding counts as the
// previous release, because nodes would refuse it after a takeover if the upgrade were committed without it.
func (p *Pair) Protocol() (version uint32, known bool) {
	if p.keeper.record().single() {
		return model.CurrentVersion, true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return min(model.CurrentVersion, max(model.PreviousVersion, p.peerProtocol)), p.peerProtocol > 0
}

// unfit returns the reasons why the standby would not serve like an agent with the given settings. That agent
// requested the profile at sent, and had it at received, so a slow response is not taken for a wrong clock.
func (s profile) unfit(settings map[string]string, sent, received time.Time) []string {
	var out []string
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		// A standby of another release may not know the setting.
		if value, known := s.Settings[name]; known && value != settings[name] {
			out = append(out, fmt.Sprintf("its %s is %q, but the active agent's is %q", name, value, settings[name]))
		}
	}
	// The texts omit the measured difference, because the agent publishes each change of a text.
	switch {
	case s.Time.IsZero():
	case s.Time.Sub(received) > maxSkew:
		out = append(out, fmt.Sprintf("its clock is more than %v ahead of the active agent's", maxSkew))
	case sent.Sub(s.Time) > maxSkew:
		out = append(out, fmt.Sprintf("its clock is more than %v behind the active agent's", maxSkew))
	}
	return append(out, s.Obstacles...)
}

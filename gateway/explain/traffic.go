package explain

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/policy"
)

// TrafficSetting is a block of settings for the calls, and the TrafficPolicy that it is from. Blocks that no policy sets have Hanse's defaults.
type TrafficSetting struct {
	policy.TrafficChoice
	// Values are the block's fields, as in the policy.
	Values json.RawMessage `json:"values"`
	// Void names those of the fields that have no effect on calls to this port.
	Void []string `json:"void,omitempty"`
}

// Text tells the values, and why this policy's count.
func (s TrafficSetting) Text() string {
	var values map[string]any
	// They were written by traffic.
	_ = json.Unmarshal(s.Values, &values)
	text := fmt.Sprintf("%s: %s (TrafficPolicy %s", s.Block, valuesText(values), s.Policy)
	if len(s.Others) > 0 {
		text += ", overrides " + strings.Join(s.Others, ", ")
	}
	if text += ")"; len(s.Void) > 0 {
		text += ", without effect on this port: " + strings.Join(s.Void, ", ")
	}
	return text
}

func valuesText(values map[string]any) string {
	if len(values) == 0 {
		return "defaults"
	}
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if inner, ok := values[name].(map[string]any); ok {
			parts = append(parts, name+" ("+valuesText(inner)+")")
		} else {
			parts = append(parts, fmt.Sprint(name, " ", values[name]))
		}
	}
	return strings.Join(parts, ", ")
}

func (x *explainer) traffic() []TrafficSetting {
	if x.in.Facts.Policies == nil {
		return nil
	}
	t := policy.TrafficFor(x.in.Facts.Policies.Traffic, x.in.Facts.Cluster, x.q.Service, x.port.Port)
	text, err := json.Marshal(t.Settings)
	blocks := map[string]json.RawMessage{}
	if err != nil || json.Unmarshal(text, &blocks) != nil {
		return nil
	}
	var out []TrafficSetting
	for _, c := range t.Choices {
		s := TrafficSetting{TrafficChoice: c, Values: blocks[c.Block]}
		for _, f := range t.Settings.Void(x.port.Port.Protocol, x.port.Affinity) {
			if f.Block == c.Block {
				s.Void = append(s.Void, f.Name)
			}
		}
		out = append(out, s)
	}
	x.fault = t.Settings.Fault
	if t.Settings.Retry != nil {
		x.retry = *t.Settings.Retry
	}
	return out
}

// trafficProblems warns of calls that fail or are late on purpose.
func (x *explainer) trafficProblems() []string {
	if !x.fault.ActiveAt(x.in.Now) {
		return nil
	}
	i := slices.IndexFunc(x.of.Traffic, func(s TrafficSetting) bool { return s.Block == "fault" })
	return []string{fmt.Sprintf("TrafficPolicy %s injects faults into these requests until %s: delete its 'fault' block to stop them now", x.of.Traffic[i].Policy, x.fault.Until)}
}

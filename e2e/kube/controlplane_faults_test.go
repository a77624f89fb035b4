//go:build e2ekube

package kube

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/e2e/kube/lab"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// victim is a part of the control plane, as it runs before a round of faults.
type victim struct {
	name string
	pids []int
	// links are those that a partition can cut, by the name of the other side.
	links []link
	// writes is set if it syncs files. The lab's etcd does not.
	writes bool
	// confirms is set if the first cluster's egress gateways need it to keep the identities of namespaces.
	confirms bool
	// apiOf is the cluster whose API server it is; nil for all others.
	apiOf *member
}

// link is the traffic between a process and a peer.
type link struct {
	name string
	// peers are addresses or prefixes of both families.
	peers []string
	// ports limit it to those of a program that shares its network namespace.
	ports []int
}

func linkTo(name string, peers ...string) link { return link{name: name, peers: peers} }

func (l link) at(ports []int) link {
	l.ports = ports
	return l
}

// drop returns nftables rules for one direction, given the fields that hold the peer's address and the process's port.
func (l link) drop(addressField, portField string) (rules string) {
	ports := ""
	if l.ports != nil {
		list := strings.ReplaceAll(strings.Trim(fmt.Sprint(l.ports), "[]"), " ", ", ")
		ports = fmt.Sprintf("th %s { %s }", portField, list)
	}
	for _, peer := range l.peers {
		family := "ip"
		if strings.Contains(peer, ":") {
			family = "ip6"
		}
		rules += fmt.Sprintln(family, addressField, peer, ports, "drop")
	}
	return rules
}

// controlFault is a fault in effect, with the function that ends it.
type controlFault struct {
	name string
	undo func()
}

func oneOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// victims returns the nodes, and the API server and the agents of each cluster. That is the active one or both.
func (p *controlPlane) victims(random *rand.Rand) (out []victim) {
	nodes := linkTo("nodes", world.lab.Federation.Address())
	for _, node := range world.lab.Federation.Nodes() {
		v := victim{name: node.Name, pids: []int{fixture.Must(node.Pid())}, writes: true}
		v.links = append(v.links, nodes.at(node.Ports))
		for _, m := range p.members {
			v.links = append(v.links, linkTo(m.Name, m.Addresses.WAN4.String()).at(node.Ports))
		}
		out = append(out, v)
	}
	for _, m := range p.members {
		api := world.lab.APIServer(m.Cluster)
		out = append(out, p.agents(m, random.IntN(3) == 0), victim{
			name: "API server of " + m.Name, pids: []int{fixture.Must(api.Pid())}, confirms: m == p.first, apiOf: m,
			links: []link{linkTo("pods", m.Addresses.Pods[0].String()).at(api.Ports)},
		})
	}
	return out
}

// agents returns a cluster's active agent, or both of its agents.
func (p *controlPlane) agents(m *member, both bool) victim {
	v := victim{name: "active agent of " + m.Name, writes: true, confirms: m == p.first}
	if both {
		v.name = "both agents of " + m.Name
	}
	active := fixture.Must(workingAgent(p.ctx, m))
	for _, pod := range fixture.Must(m.Kube.CoreV1().Pods(systemNamespace).List(p.ctx, agentPods)).Items {
		if pod.DeletionTimestamp == nil && (both || pod.Name == active.Name) {
			v.pids = append(v.pids, fixture.Must(m.Processes(p.ctx, systemNamespace, pod.Name, "agent"))...)
		}
	}
	v.links = append(p.proxyLinks(m), linkTo("API server", m.Addresses.API.String()),
		linkTo("nodes", world.lab.Federation.Address()))
	return v
}

var agentPods = metav1.ListOptions{LabelSelector: "app.kubernetes.io/component=agent"}

// inject starts a random fault. Partitions have the most variants, and so the largest share.
func (p *controlPlane) inject(random *rand.Rand, v victim) controlFault {
	if v.apiOf != nil {
		// It would exit with its Lease, which it does not use in the lab. Otherwise it takes all nodes for dead.
		must(p.t, v.apiOf.Signal(lab.ControllerManager, "KILL"))
	}
	switch kind := random.IntN(8); {
	case kind == 0:
		p.signal(v, syscall.SIGSTOP)
		return controlFault{name: "pause", undo: func() { p.signal(v, syscall.SIGCONT) }}
	case kind == 1:
		// The kubelet restarts an agent at once. The others stay away until the recovery.
		p.signal(v, syscall.SIGKILL)
		return controlFault{name: "kill", undo: func() {}}
	case kind == 2:
		return p.limitCPU(v, oneOf(random, 10, 20))
	case kind == 3 && v.writes:
		return p.impairDisk(v, oneOf(random, "delay_exit=500ms", "delay_exit=8s", "error=ENOSPC"))
	default:
		spared := func(link) bool { return random.IntN(2) == 0 }
		cut := slices.DeleteFunc(slices.Clone(v.links), spared)
		if len(cut) == 0 {
			cut = v.links
		}
		return p.partition(v, oneOf(random, "inbound", "outbound", "two-way"), cut)
	}
}

// signal ignores processes that have exited, as an agent does that has lost its Lease.
func (p *controlPlane) signal(v victim, signal syscall.Signal) {
	for _, pid := range v.pids {
		if err := syscall.Kill(pid, signal); !errors.Is(err, syscall.ESRCH) {
			must(p.t, err)
		}
	}
}

func (p *controlPlane) partition(v victim, direction string, cut []link) controlFault {
	var names []string
	var in, out string
	for _, l := range cut {
		names = append(names, l.name)
		if direction != "outbound" {
			in += l.drop("saddr", "dport")
		}
		if direction != "inbound" {
			out += l.drop("daddr", "sport")
		}
	}
	table := fmt.Sprint("inet partition", v.pids[0])
	var networks []*os.File
	for _, pid := range v.pids {
		// A pod's network namespace outlasts its process.
		network := fixture.Must(os.Open(fmt.Sprintf("/proc/%d/ns/net", pid)))
		networks = append(networks, network)
		p.nft(network, fmt.Sprintf("table %s {\nchain in { type filter hook input priority 0\n%s}\n"+
			"chain out { type filter hook output priority 0\n%s}\n}\n", table, in, out))
	}
	undo := func() {
		for _, network := range networks {
			p.nft(network, "delete table "+table+"\n")
			must(p.t, network.Close())
		}
	}
	return controlFault{name: direction + " partition from " + strings.Join(names, ", "), undo: undo}
}

// nft runs a script in a network namespace.
func (p *controlPlane) nft(network *os.File, script string) {
	cmd := exec.Command("nsenter", "--net=/proc/self/fd/3", "nft", "-f", "-")
	cmd.Stdin, cmd.ExtraFiles = strings.NewReader(script), []*os.File{network}
	out, err := cmd.CombinedOutput()
	must(p.t, suite.Expect(err == nil, "nft: %v: %s", err, out))
}

func (p *controlPlane) limitCPU(v victim, millicores int) controlFault {
	group, homes := fixture.Must(fixture.NewCgroup(millicores)), map[int]fixture.Cgroup{}
	for _, pid := range v.pids {
		homes[pid] = fixture.CgroupOf(pid)
		must(p.t, group.Add(pid))
	}
	undo := func() {
		for pid, home := range homes {
			// The process may have exited.
			_ = home.Add(pid)
		}
		suite.Becomes(p.t, "the cgroup is empty", func() bool { return !errors.Is(group.Remove(), syscall.EBUSY) })
	}
	return controlFault{name: fmt.Sprint(millicores, " millicores"), undo: undo}
}

// impairDisk delays or fails each fsync.
func (p *controlPlane) impairDisk(v victim, effect string) controlFault {
	tracer := exec.Command("strace", "-qq", "-f", "-e", "trace=fsync,fdatasync", "-e", "signal=none",
		"-e", "inject=fsync,fdatasync:"+effect)
	for _, pid := range v.pids {
		tracer.Args = append(tracer.Args, "-p", strconv.Itoa(pid))
	}
	must(p.t, tracer.Start())
	suite.Becomes(p.t, "strace has attached", func() bool {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", v.pids[0]))
		return !strings.Contains(string(status), "TracerPid:\t0")
	})
	undo := func() {
		_ = tracer.Process.Kill()
		_ = tracer.Wait()
	}
	return controlFault{name: "fsync with " + effect, undo: undo}
}

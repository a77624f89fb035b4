//go:build e2e

package controlplane

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// fault is a fault in effect, with the function that ends it.
type fault struct {
	name string
	undo func()
}

func oneOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// inject starts a random fault of a node or agent. Partitions have the most variants, and so the largest share.
func (w *world) inject(random *rand.Rand, target string) fault {
	switch random.IntN(10) {
	case 0:
		w.Processes.Freeze(target)
		return fault{"pause", func() { w.Processes.Thaw(target) }}
	case 1:
		w.Processes.Kill(target)
		return fault{"kill", func() { w.must(w.restart[target]()) }}
	case 2:
		w.Processes.Kill(target)
		w.must(w.restart[target]())
		return fault{"restart", func() {}}
	case 3:
		return w.limitCPU(target, oneOf(random, 10, 20))
	case 4:
		return w.slowDisk(target, oneOf(random, "500ms", "8s"))
	case 5:
		return w.fillDisk(target)
	case 6:
		return w.stepClock(target, oneOf(random, "-1h", "-1m", "1m", "1h"))
	default:
		peers := slices.DeleteFunc(slices.Sorted(maps.Keys(w.hosts)), func(name string) bool {
			return name == target || random.IntN(2) == 0
		})
		return w.partition(target, oneOf(random, inbound, outbound, bothWays), peers...)
	}
}

// direction is the traffic of a machine that a partition drops.
type direction string

const (
	inbound  direction = "inbound"
	outbound direction = "outbound"
	bothWays direction = "two-way"
)

func (w *world) partition(target string, drops direction, peers ...string) fault {
	rules := func(verb string) {
		const rule = "ip rule %s priority 100 from %s to %s protocol %d blackhole"
		// The protocol only keeps the rules of overlapping partitions distinct.
		owner := 100 + slices.Index(slices.Sorted(maps.Keys(w.hosts)), target)
		var commands []string
		for _, peer := range peers {
			own, other := w.hosts[target].Address, w.hosts[peer].Address
			if drops != inbound {
				commands = append(commands, fmt.Sprintf(rule, verb, own, other, owner))
			}
			if drops != outbound {
				commands = append(commands, fmt.Sprintf(rule, verb, other, own, owner))
			}
		}
		w.router.Run(commands...)
	}
	rules("add")
	return fault{fmt.Sprintf("%s partition from %v", drops, peers), func() { rules("del") }}
}

func (w *world) limitCPU(target string, millicores int) fault {
	group := fixture.Must(fixture.NewCgroup(millicores))
	undo := func() {
		suite.Becomes(w.t, "the cgroup is empty", func() bool { return !errors.Is(group.Remove(), syscall.EBUSY) })
	}
	w.must(group.Add(w.Processes.Pid(target)))
	return fault{fmt.Sprint(millicores, " millicores"), undo}
}

// slowDisk delays each fsync.
func (w *world) slowDisk(target, delay string) fault {
	tracer, pid := "disk-"+target, strconv.Itoa(w.Processes.Pid(target))
	w.must(w.Start(tracer, "strace", "-qq", "-f", "-p", pid, "-e", "trace=fsync,fdatasync", "-e", "signal=none",
		"-e", "inject=fsync,fdatasync:delay_exit="+delay))
	suite.Becomes(w.t, "strace has attached", func() bool {
		status, _ := os.ReadFile("/proc/" + pid + "/status")
		return !strings.Contains(string(status), "TracerPid:\t0")
	})
	return fault{"fsync takes " + delay, func() { w.Processes.Kill(tracer) }}
}

func (w *world) fillDisk(target string) fault {
	filler := fixture.Must(os.Create(filepath.Join(w.Data(target), "filler")))
	// The file has no name, so that a standby does not copy it.
	w.must(os.Remove(filler.Name()))
	var err error
	for block := make([]byte, 1<<20); err == nil; {
		_, err = filler.Write(block)
	}
	w.must(suite.Expect(errors.Is(err, syscall.ENOSPC), "filling the disk: %v", err))
	return fault{"full disk", func() { w.must(filler.Close()) }}
}

func (w *world) stepClock(target, by string) fault {
	w.must(os.WriteFile(w.clockFile(target), []byte(by), 0o600))
	return fault{"clock step of " + by, func() { w.must(os.Remove(w.clockFile(target))) }}
}

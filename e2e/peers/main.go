// Command peers measures Hanse side by side with etcd, bare Envoys and istiod (`make bench-peers`), an agent with many workloads (`make bench-proxies`) or
// with imports from other Kubernetes clusters (`make bench-kube`), and growth under churn (`make bench-soak`). Servers are real processes on loopback; the xDS
// clients and the writers live in this process.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// patience bounds every wait.
const patience = 10 * time.Minute

// bench is one invocation: its flags, processes and results.
type bench struct {
	*local.Federation
	table table

	istiod, apiserver, profiles, before    string
	rounds, kills, agents                  int
	clients, services, policies, workloads int
	duration                               time.Duration
}

// A trial measures one system once, and adds the results to the table.
type trial func(context.Context) error

// groups prepare the trials of a group of rows.
var groups = map[string]func(*bench, context.Context) ([]trial, error){
	"fanout": (*bench).fanout, "writes": (*bench).writes, "datapath": (*bench).dataPath, "proxies": (*bench).proxies, "clusters": (*bench).clusters,
	"reports": (*bench).reports, "ingress": (*bench).ingress,
}

func main() {
	if len(os.Args) == 4 && os.Args[1] == "bare" {
		log.Fatal(serveBare(os.Args[2], os.Args[3]))
	}
	var b bench
	config := local.Config{Name: "peers.test"}
	flag.StringVar(&config.Hanse, "hanse", "bin/hanse", "the hanse binary")
	flag.StringVar(&config.Envoy, "envoy", "", "the Envoy binary")
	flag.StringVar(&b.istiod, "istiod", "", "the pilot-discovery binary; without it, its cells are left out")
	flag.StringVar(&b.apiserver, "apiserver", "", "the kube-apiserver binary")
	flag.StringVar(&b.before, "before", "", "fanout, proxies and reports: the hanse binary of an earlier version to compare with")
	rows := flag.String("rows", "fanout,writes,datapath", "groups of rows: fanout, writes, datapath, ingress, proxies, reports, clusters")
	page := flag.String("page", "", "page whose table is replaced")
	soak := flag.Duration("soak", 0, "run the soak test for this long instead")
	flag.StringVar(&b.profiles, "profiles", "", "directory for CPU and allocation profiles of Hanse's processes")
	flag.IntVar(&b.rounds, "rounds", 3, "interleaved runs of each system")
	flag.DurationVar(&b.duration, "duration", 4*time.Second, "length of one measurement")
	flag.IntVar(&b.kills, "kills", 5, "writes: leaders killed in each run")
	flag.IntVar(&b.agents, "agents", 0, "writes: agents connected to Hanse's nodes")
	flag.IntVar(&b.clients, "clients", 200, "xDS clients")
	flag.IntVar(&b.services, "services", 1000, "services, of 10 endpoints each")
	flag.IntVar(&b.policies, "policies", 1000, "policies in force when one of them changes; 0 omits those rows")
	flag.IntVar(&b.workloads, "workloads", 0, "proxies and soak: workloads of the measured site, if more than -clients")
	flag.Parse()
	log.SetFlags(log.Ltime)
	// The clients share the cores with the servers. With thousands of them, garbage collection would take most of this process's time.
	debug.SetGCPercent(400)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := b.run(ctx, config, func() error {
		if *soak > 0 {
			return b.soak(ctx, *soak)
		}
		return b.compare(ctx, strings.Split(*rows, ","), *page)
	})
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

// run provides a temporary directory and a fleet for do. After a failure, the logs are kept.
func (b *bench) run(ctx context.Context, config local.Config, do func() error) (err error) {
	if b.rounds < 1 || b.clients < endpoints || b.services < 100 || b.duration < time.Second {
		return errors.New("the minimums are -rounds 1, -clients 10, -services 100 and -duration 1s")
	}
	if config.Hanse, err = filepath.Abs(config.Hanse); err != nil {
		return err
	}
	folder, err := local.NewFolder("hanse-peers-")
	if err != nil {
		return err
	}
	config.Dir = folder.Path
	if b.Federation, err = local.New(config); err != nil {
		return errors.Join(err, folder.Remove())
	}
	err = do()
	b.Processes.Close()
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("%w\ndata and logs are in %s", err, folder.Path)
	}
	return errors.Join(err, folder.Remove())
}

// compare runs the trials of each group in turn, round after round, so that a change in the machine's load affects all systems alike.
func (b *bench) compare(ctx context.Context, rows []string, page string) error {
	before, err := readLoad()
	if err != nil {
		return err
	}
	for _, name := range rows {
		prepare, known := groups[name]
		if !known {
			return fmt.Errorf("-rows %q: use fanout, writes, datapath, ingress, proxies, reports or clusters", name)
		}
		trials, err := prepare(b, ctx)
		for i := 0; err == nil && i < b.rounds*len(trials); i++ {
			err = trials[i%len(trials)](ctx)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		b.Processes.Close()
	}
	after, err := readLoad()
	if err != nil {
		return err
	}
	text := fmt.Sprintf("%s\nMedians of %d interleaved runs. %s\n", b.table.markdown(), b.rounds, after.since(before))
	fmt.Print("\n", text)
	if page == "" {
		return nil
	}
	return replaceTable(page, text)
}

// earlier is the system of the binary that -before names.
const earlier = "before"

// builds returns a trial for the binary that -before names, if any, and one for this build.
func (b *bench) builds(measure func(ctx context.Context, system string) error) ([]trial, error) {
	of := func(system, binary string) trial {
		return func(ctx context.Context) error {
			own := b.Hanse
			b.Hanse = binary
			defer func() { b.Hanse = own }()
			return measure(ctx, system)
		}
	}
	if b.before == "" {
		return []trial{of(hanse, b.Hanse)}, nil
	}
	before, err := filepath.Abs(b.before)
	return []trial{of(earlier, before), of(hanse, b.Hanse)}, err
}

// fresh returns a federation without any data.
func (b *bench) fresh() (*local.Federation, error) {
	f := *b.Federation
	f.Dir = b.Data("run")
	return &f, errors.Join(os.RemoveAll(f.Dir), os.MkdirAll(f.Logs(), 0o700))
}

// usage is the CPU time of some processes during an interval.
type usage struct{ cpu, wall time.Duration }

// percent returns the share of one core.
func (u usage) percent() float64 { return 100 * float64(u.cpu) / float64(u.wall) }

// meter measures the processes while do runs.
func meter(pids []int, do func() error) (usage, error) {
	var u usage
	count := func(sign time.Duration) error {
		for _, pid := range pids {
			cost, err := fleet.CostOf(pid)
			if err != nil {
				return err
			}
			u.cpu += sign * cost.CPU
		}
		return nil
	}
	began := time.Now()
	err := errors.Join(count(-1), do(), count(1))
	u.wall = time.Since(began)
	return u, err
}

// keepaliveCost bounds the CPU time per second that an idle connection costs a server. An agent pings each one at most every 2 s.
const keepaliveCost = 100 * time.Microsecond

// settle waits until a server has used less than a tenth of a core for a second, besides the keepalives of its connections.
func settle(ctx context.Context, pid int) error {
	return fleet.Eventually(ctx, patience, func() error {
		connections, countErr := descriptors(pid)
		u, err := watch(ctx, pid, time.Second)
		if u.cpu > u.wall/10+time.Duration(connections)*keepaliveCost {
			return fmt.Errorf("process %d is busy: it uses %.0f %% of a core", pid, u.percent())
		}
		return errors.Join(countErr, err)
	})
}

// watch measures a process for some time.
func watch(ctx context.Context, pid int, length time.Duration) (usage, error) {
	return meter([]int{pid}, func() error { return clock.Sleep(ctx, clock.Real{}, length) })
}

func descriptors(pid int) (int, error) {
	files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	return len(files), err
}

// profile starts CPU and allocation profiles of a process of Hanse, if -profiles is set. The result waits for them.
func (b *bench) profile(ctx context.Context, dataDir, name string) (wait func() error) {
	var all errgroup.Group
	if b.profiles == "" || dataDir == "" {
		return all.Wait
	}
	for kind, suffix := range map[string]string{"profile": ".pprof", "allocs": ".allocs.pprof"} {
		all.Go(func() error {
			data, err := pprof(ctx, dataDir, fmt.Sprintf("%s?seconds=%.0f", kind, b.duration.Seconds()))
			return errors.Join(err, os.MkdirAll(b.profiles, 0o755), os.WriteFile(filepath.Join(b.profiles, name+suffix), data, 0o644))
		})
	}
	return all.Wait
}

// pprof reads a profile from the admin socket in a data directory.
func pprof(ctx context.Context, dataDir, path string) ([]byte, error) {
	return get(ctx, suite.Socket(dataDir, patience), "http://hanse/debug/pprof/"+path)
}

// awaitOK waits until a URL responds with 200.
func awaitOK(ctx context.Context, url string) error {
	return fleet.Eventually(ctx, 2*time.Minute, func() error { _, err := get(ctx, http.DefaultClient, url); return err })
}

func get(ctx context.Context, client *http.Client, url string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	return send(client, req)
}

// send returns the body of a response. Any status but 200 and 201 is an error.
func send(client *http.Client, req *http.Request) ([]byte, error) {
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusCreated {
		return nil, fmt.Errorf("%s %s: %s: %s", req.Method, req.URL, resp.Status, body)
	}
	return body, err
}

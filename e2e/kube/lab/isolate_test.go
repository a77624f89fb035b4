package lab

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/netnstest"
)

// roleVariable makes the test binary stand in for a process with a lab. Its value is the lab's directory.
const roleVariable = "HANSE_LAB_TEST_DIR"

// deadCluster is the API server of a cluster whose cable is gone.
var deadCluster = addressesOf(1).Node.String() + ":6443"

func TestMain(m *testing.M) {
	dir := os.Getenv(roleVariable)
	if dir == "" {
		m.Run()
		return
	}
	if err := standIn(dir); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

// standIn prints what became of a packet to a dead cluster, and waits for the end of its input.
func standIn(dir string) error {
	if err := Isolate(context.Background(), func() error { return nil }); err != nil {
		return err
	}
	if _, err := (&Lab{Dir: dir}).WriteEntrance(); err != nil {
		return err
	}
	fmt.Println(sendToDeadCluster())
	_, err := io.Copy(io.Discard, os.Stdin)
	return err
}

func sendToDeadCluster() error {
	conn, err := net.Dial("udp", deadCluster)
	if err != nil {
		return err
	}
	_, err = conn.Write([]byte("anybody there?"))
	return errors.Join(err, conn.Close())
}

// newMachine returns a namespace whose default route leads nowhere, and a function that counts the packets on it.
func newMachine(t *testing.T) (*netnstest.Namespace, func() string) {
	machine := netnstest.New(t)
	machine.Run(
		"echo 1 >/proc/sys/net/ipv6/conf/default/disable_ipv6",
		"ip link add uplink type veth peer name nowhere",
		"ip address add 192.0.2.2/24 dev uplink",
		"ip link set nowhere up",
		"ip link set uplink up",
		"ip neighbour add 192.0.2.1 lladdr 02:00:00:00:00:01 dev uplink",
		"ip route add default via 192.0.2.1",
	)
	return machine, func() string {
		return strings.TrimSpace(machine.Run(`awk '$1 == "uplink:" { print $11 }' /proc/net/dev`))
	}
}

func TestNoPacketTakesTheMachinesDefaultRoute(t *testing.T) {
	machine, sent := newMachine(t)
	dir := t.TempDir()
	process := exec.CommandContext(t.Context(), fixture.Must(os.Executable()))
	process.Env = append(os.Environ(), roleVariable+"="+dir)
	input := fixture.Must(process.StdinPipe())
	defer func() { _ = input.Close() }()
	said := fixture.Must(process.StdoutPipe())
	if err := machine.Do(process.Start); err != nil {
		t.Fatal(err)
	}
	if line, err := bufio.NewReader(said).ReadString('\n'); !strings.Contains(line, "network is unreachable") {
		t.Errorf("the lab's process says %q, %v", line, err)
	}

	user := filepath.Join(dir, "enter") + ` bash -c 'echo $KUBECONFIG; echo >/dev/udp/` +
		strings.Replace(deadCluster, ":", "/", 1) + "' 2>&1 || true"
	got := machine.Run("export LC_ALL=C", user)
	if !strings.Contains(got, filepath.Join(dir, "kubeconfig")) || !strings.Contains(got, "Network is unreachable") {
		t.Errorf("a user's command says %q", got)
	}

	if err := process.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if err := process.Wait(); err == nil {
		t.Error("the lab's process ended before it was killed")
	}
	if got := machine.Run(user); !strings.Contains(got, "the clusters have ended") {
		t.Errorf("after the lab was killed, a user's command says %q", got)
	}
	if got := sent(); got != "0" {
		t.Errorf("%s packets took the default route", got)
	}

	// The counter does see such a packet.
	if err := machine.Do(sendToDeadCluster); err != nil {
		t.Fatal(err)
	}
	if got := sent(); got != "1" {
		t.Errorf("a packet from the machine itself is counted as %s", got)
	}
}

func TestNoLabStartsInTheMachinesNetwork(t *testing.T) {
	if _, err := Up(t.Context(), Options{}); !errors.Is(err, errNotIsolated) {
		t.Errorf("got %v", err)
	}
}

func TestClustersShareTheirPodAndServiceCIDRs(t *testing.T) {
	first, second := addressesOf(1), addressesOf(2)
	if first.Pods != second.Pods || first.Services != second.Services {
		t.Errorf("the clusters have %v and %v", first, second)
	}
}

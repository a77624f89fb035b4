package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"
)

// namespaceVariable names the network namespace that Isolate has made.
const namespaceVariable = "HANSE_LAB_NAMESPACE"

// networkNamespace identifies that of the calling thread.
func networkNamespace() (string, error) { return os.Readlink("/proc/thread-self/ns/net") }

func isolated() bool {
	own, err := networkNamespace()
	return err == nil && own == os.Getenv(namespaceVariable)
}

// Isolate moves this process into a network namespace that has no link to the machine's. Routes to a cluster end with
// the cluster, and in the machine's namespace its addresses would then follow the default route.
//
// A process with several threads cannot change its namespace, so the program starts again, with the same process ID
// and arguments. Isolate returns in that second start. Before, it calls prepare, which is the place for downloads.
func Isolate(ctx context.Context, prepare func() error) error {
	if isolated() {
		return ip(ctx, "link", "set", "lo", "up")
	}
	if err := prepare(); err != nil {
		return err
	}
	failed := make(chan error)
	go func() { failed <- restartAlone() }()
	return fmt.Errorf("move to a new network namespace, which needs root: %w", <-failed)
}

// restartAlone returns only if it fails. Its thread then ends with its goroutine.
func restartAlone() error {
	runtime.LockOSThread()
	program, err := os.Executable()
	if err != nil {
		return err
	}
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return err
	}
	own, err := networkNamespace()
	if err != nil {
		return err
	}
	if err := os.Setenv(namespaceVariable, own); err != nil {
		return err
	}
	return unix.Exec(program, os.Args, os.Environ())
}

var errNotIsolated = errors.New("a lab needs a network namespace of its own: call lab.Isolate first")

// entranceScript runs a command in the lab's network. After the lab has ended, its process ID may belong to a process
// of the machine's network, so the script checks where it has arrived.
const entranceScript = `#!/bin/sh
# Runs a command, or else a shell, in the network of the lab's clusters and with their credentials.
if [ "$1" != --inside ]; then
  [ ! -e %[1]s ] || exec nsenter --net=%[1]s "$0" --inside "$@"
elif [ "$(readlink /proc/self/ns/net)" = %[2]s ]; then
  shift
  [ $# != 0 ] || set -- "${SHELL:-sh}"
  exec env %[3]s "$@"
fi
echo "the clusters have ended: start them with make kube-up" >&2
exit 1
`

// WriteEntrance writes the script by which users reach the lab, and returns its path. The clusters' addresses are only
// in the environment of its commands, so that no program outside the lab's network tries them.
func (l *Lab) WriteEntrance() (string, error) {
	variables := []string{"KUBECONFIG=" + l.KubeconfigFile()}
	if l.Federation != nil {
		variables = append(variables, l.Federation.Operator()...)
	}
	for i, variable := range variables {
		variables[i] = quote(variable)
	}
	namespace := fmt.Sprintf("/proc/%d/ns/net", os.Getpid())
	script := fmt.Sprintf(entranceScript, namespace, quote(os.Getenv(namespaceVariable)), strings.Join(variables, " "))
	path := filepath.Join(l.Dir, "enter")
	return path, os.WriteFile(path, []byte(script), 0o755)
}

package kubeclient

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/remotecommand"
	"k8s.io/client-go/util/exec"
	"k8s.io/klog/v2"
	"k8s.io/streaming/pkg/httpstream"

	"github.com/hanse-mesh/hanse/internal/process"
)

// Command is a run of hanse in a container.
type Command struct {
	Namespace, Pod, Container string
	Args                      []string
	// Input is the standard input; nil for none.
	Input []byte
	// Warnings, unless nil, receives the standard error of a run that succeeds.
	Warnings io.Writer
}

// Exec runs a command as 'kubectl exec' does, and returns its standard output. If the command itself fails, the error
// has its message and its exit code.
func (c *Clients) Exec(ctx context.Context, command Command) ([]byte, error) {
	executor, err := c.executor(command)
	if err != nil {
		return nil, err
	}
	var stdout, stderr bytes.Buffer
	streams := remotecommand.StreamOptions{Stdout: &stdout, Stderr: &stderr}
	if command.Input != nil {
		streams.Stdin = bytes.NewReader(command.Input)
	}
	// client-go would log the end of its streams after Ctrl-C.
	err = executor.StreamWithContext(klog.NewContext(ctx, klog.Logger{}), streams)
	if exit, ok := errors.AsType[exec.CodeExitError](err); ok {
		return stdout.Bytes(), process.WithCode(exit.Code, failureIn(stderr.String(), err))
	}
	if err != nil {
		return nil, fmt.Errorf("exec in pod %s: %w", command.Pod, err)
	}
	if command.Warnings != nil {
		_, err = stderr.WriteTo(command.Warnings)
	}
	return stdout.Bytes(), err
}

// failureIn returns the error that hanse has printed after its progress.
func failureIn(stderr string, exit error) error {
	if _, message, found := strings.Cut("\n"+stderr, "\nhanse: "); found {
		return errors.New(strings.TrimSpace(message))
	}
	return errors.New(strings.TrimSuffix(fmt.Sprintf("%v: %.200s", exit, strings.TrimSpace(stderr)), ": "))
}

// executor prefers WebSocket, and falls back to SPDY for Kubernetes 1.29 and older proxies.
func (c *Clients) executor(command Command) (remotecommand.Executor, error) {
	options := &corev1.PodExecOptions{
		Container: command.Container, Command: append([]string{"hanse"}, command.Args...),
		Stdin: command.Input != nil, Stdout: true, Stderr: true,
	}
	address := c.core.RESTClient().Post().Namespace(command.Namespace).Resource("pods").Name(command.Pod).
		SubResource("exec").VersionedParams(options, scheme.ParameterCodec).URL()
	websocket, err := remotecommand.NewWebSocketExecutor(c.config, http.MethodGet, address.String())
	if err != nil {
		return nil, err
	}
	spdy, err := remotecommand.NewSPDYExecutor(c.config, http.MethodPost, address)
	if err != nil {
		return nil, err
	}
	return remotecommand.NewFallbackExecutor(websocket, spdy, needsSPDY)
}

func needsSPDY(err error) bool {
	return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
}

package federate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/federation/node"
	"github.com/hanse-mesh/hanse/internal/process"
)

// Pods runs hanse in a cluster's pods, and returns its output.
type Pods interface {
	InNode(ctx context.Context, n int, input []byte, args ...string) ([]byte, error)
	InAgent(ctx context.Context, args ...string) ([]byte, error)
}

// requestTimeout limits a command that sends one request to an admin socket.
const requestTimeout = 20 * time.Second

var errOldImage = errors.New("the pods run a release that lacks this repair: pass this release's --image")

// inNode runs a command in a node's pod, and decodes its output, unless into is nil.
func (s *site) inNode(ctx context.Context, n int, input []byte, into any, args ...string) error {
	out, err := s.Pods.InNode(ctx, n, input, args...)
	if err := decode(out, err, into); err != nil {
		return fmt.Errorf("node %s: %w", s.record.NodeName(n), err)
	}
	return nil
}

// inAgent is inNode for the active agent.
func (s *site) inAgent(ctx context.Context, into any, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	out, err := s.Pods.InAgent(ctx, args...)
	return decode(out, err, into)
}

// decode reads a command's result. Its exit code is dropped, because it is not that of this process.
func decode(out []byte, err error, into any) error {
	switch code := process.CodeOf(err); {
	case code == process.ExitUsage && strings.Contains(err.Error(), "has no command"):
		return errOldImage
	case code > process.ExitFailure:
		return errors.New(err.Error())
	case err != nil || into == nil:
		return err
	default:
		return json.Unmarshal(out, into)
	}
}

func (s *site) inspect(ctx context.Context, n int) (node.Volume, error) {
	var v node.Volume
	err := s.inNode(ctx, n, nil, &v, "server", "volume", "inspect")
	return v, err
}

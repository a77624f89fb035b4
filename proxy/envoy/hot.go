package envoy

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"github.com/hanse-mesh/hanse/internal/atomicfile"
	"github.com/hanse-mesh/hanse/proxy/envoy/shm"
)

// A hot restart replaces an Envoy without closing its listeners: the new process, of the next epoch, takes the sockets over from its parent, which drains.
// The new Envoy ends the parent after Config.HandoverTime. It must not be ended earlier even if it is idle, because Envoy 1.40 aborts when a message to
// its parent is refused.

// noEpoch is the epoch of an Envoy that was started without hot restart.
const noEpoch = -1

const epochFlag = "--restart-epoch"

func (p *Process) baseID() uint32           { return shm.BaseID(p.cfg.Dir) }
func (p *Process) sharedMemoryPath() string { return shm.Path(p.cfg.Dir) }

// hotSocketPrefix is in our directory, because any local user could ask the default abstract sockets for the listeners.
func (p *Process) hotSocketPrefix() string { return filepath.Join(p.cfg.Dir, "hot") }
func (p *Process) parentPidPath() string   { return filepath.Join(p.cfg.Dir, "parent.pid") }

// firstEpoch returns 0, or noEpoch where Envoy would abort for want of shared memory or a socket, or where there is no shell.
func (p *Process) firstEpoch() int {
	if p.cfg.HandoverTime == 0 {
		return noEpoch
	}
	err := CheckSocketPath(fmt.Sprintf("%s_udp_parent_%d0", p.hotSocketPrefix(), p.baseID()))
	if err == nil {
		_, err = exec.LookPath(shell)
	}
	if err == nil {
		_ = os.Remove(p.sharedMemoryPath())
		err = createNew(p.sharedMemoryPath())
	}
	if err != nil {
		p.cfg.Logger.Warn("hot restart is unavailable: a new Envoy binary takes effect only when the proxy is stopped and started", "error", err)
		return noEpoch
	}
	return 0
}

func createNew(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write([]byte{0})
	return errors.Join(err, f.Close())
}

const shell = "/bin/sh"

// startBelowShell starts cmd as the child of a shell that only waits for it, and returns that child. With hot restart, Envoy has the kernel end it when
// its parent process ends (PR_SET_PDEATHSIG), and it must outlive the proxy.
func startBelowShell(cmd *exec.Cmd) (*os.Process, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }()
	cmd.Path, cmd.Args = shell, append([]string{"sh", "-c", `"$@" 3>&- & echo $! >&3; wait $!`, "sh"}, cmd.Args...)
	cmd.ExtraFiles = []*os.File{w}
	err = cmd.Start()
	if _ = w.Close(); err != nil {
		return nil, err
	}
	var pid int
	if _, err := fmt.Fscanln(r, &pid); err != nil {
		return nil, errors.Join(err, cmd.Wait())
	}
	return os.FindProcess(pid)
}

func (p *Process) hotArgs(epoch int) []string {
	if epoch == noEpoch {
		return []string{"--disable-hot-restart"}
	}
	return []string{
		epochFlag, strconv.Itoa(epoch), "--base-id", fmt.Sprint(p.baseID()), "--socket-path", p.hotSocketPrefix(), "--socket-mode", "600",
		"--parent-shutdown-time-s", strconv.Itoa(max(1, int(p.cfg.HandoverTime.Seconds()))),
	}
}

// Replacing reports whether a new Envoy is starting beside the old one. The old one serves meanwhile, but the admin interface is the new one's.
func (p *Process) Replacing() bool { return p.replacing.Load() }

// canHandOver reports whether a hot restart can replace an Envoy.
func (p *Process) canHandOver(old *instance) bool {
	return old.epoch != noEpoch && p.cfg.HandoverTime != 0
}

// renew replaces an adopted Envoy by hot restart if its binary or bootstrap is outdated. It returns the Envoy that runs afterwards, or nil.
func (p *Process) renew(ctx context.Context, old *instance) *instance {
	current := bytes.Equal(old.bootstrap, p.cfg.Bootstrap) || p.cfg.Equivalent != nil && p.cfg.Equivalent(old.bootstrap)
	if !p.canHandOver(old) || current && sameContent(exePath(old.pid), p.cfg.Binary) {
		return old
	}
	p.replacing.Store(true)
	defer p.replacing.Store(false)
	in, err := p.handOver(ctx, old)
	if err == nil {
		return in
	}
	if _, deaf := p.awaitAdmin(context.WithoutCancel(ctx), old); deaf != nil {
		// It has given up its admin interface, and cannot be hot-restarted again.
		p.cfg.Logger.Error("the hot restart has failed halfway; restarting Envoy", "error", err, "log", p.cfg.LogPath)
		_ = p.terminate(old)
		p.adopted.Store(false)
		return nil
	}
	_ = os.Remove(p.parentPidPath())
	p.runs(old.bootstrap, old.release)
	err = errors.Join(err, atomicfile.Write(p.bootstrapPath(), old.bootstrap, 0o600), writePid(p.pidPath(), old.pid))
	p.cfg.Kept(fmt.Errorf("the old Envoy keeps running, because its hot restart has failed (see %s): %w", p.cfg.LogPath, err))
	return old
}

// handOver starts the next epoch, and waits until it serves or ctx ends.
func (p *Process) handOver(ctx context.Context, old *instance) (*instance, error) {
	// A failure after the old Envoy has given up its admin interface costs its connections, so all that can be checked is checked first.
	out, err := exec.CommandContext(ctx, p.cfg.Binary, "--mode", "validate", "--log-level", "error", "--config-yaml", string(p.cfg.Bootstrap)).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("%s --mode validate: %w: %.300q", p.cfg.Binary, err, out)
	}
	if err := writePid(p.parentPidPath(), old.pid); err != nil {
		return nil, err
	}
	in, err := p.launch(old.epoch+1, old)
	if err != nil {
		return nil, err
	}
	// The state alone does not tell which of the two responds.
	for !p.serves(ctx, in.epoch) && ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-in.ended:
			return nil, fmt.Errorf("the new Envoy ended with %s", in.exit())
		case <-p.cfg.Clock.After(adminPoll):
		}
	}
	p.parent = old
	p.cfg.Logger.Info("Envoy replaced by hot restart", "pid", in.pid, "old_pid", old.pid, "handover_time", p.cfg.HandoverTime)
	return in, nil
}

func (p *Process) serves(ctx context.Context, epoch int) bool {
	info, err := bounded(ctx, adminPatience, p.admin.serverInfo)
	return err == nil && info.Options.Epoch == epoch && info.State == StateLive
}

// parentEnded returns a channel that is closed when the replaced Envoy has ended; nil if there is none.
func (p *Process) parentEnded() <-chan struct{} {
	if p.parent == nil {
		return nil
	}
	return p.parent.ended
}

// endParent ends the replaced Envoy. Its successor must have ended.
func (p *Process) endParent() {
	if p.parent != nil {
		if err := p.kill(p.parent); err != nil {
			p.cfg.Logger.Error("the replaced Envoy keeps running", "error", err)
		}
		p.parent = nil
	}
}

// hotFiles returns what hot restarts leave behind.
func (p *Process) hotFiles() []string {
	sockets, _ := filepath.Glob(p.hotSocketPrefix() + "_*")
	return append(sockets, p.parentPidPath(), p.sharedMemoryPath())
}

func exePath(pid int) string { return fmt.Sprintf("/proc/%d/exe", pid) }

// sameContent compares two binaries. A package upgrade replaces the file even if Envoy is unchanged, and a hot restart would end long sessions for
// nothing. Files that cannot be read count as equal.
func sameContent(a, b string) bool {
	x, errX := os.Stat(a)
	y, errY := os.Stat(b)
	if errX != nil || errY != nil || os.SameFile(x, y) {
		return true
	}
	if x.Size() != y.Size() {
		return false
	}
	sumA, errA := digest(a)
	sumB, errB := digest(b)
	return errA != nil || errB != nil || bytes.Equal(sumA, sumB)
}

func digest(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	h := sha256.New()
	_, err = io.Copy(h, f)
	return h.Sum(nil), err
}

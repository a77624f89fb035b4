package process

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// ownUserOnly closes connections to a Unix socket that come from another user; root may connect.
type ownUserOnly struct{ net.Listener }

// Accept waits for the next connection of this user.
func (l ownUserOnly) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if uid, ok := PeerUID(conn); ok && (uid == uint32(os.Getuid()) || uid == 0) {
			return conn, nil
		}
		_ = conn.Close()
	}
}

// PeerUID returns the user id of the process at the other end of a Unix socket.
func PeerUID(conn net.Conn) (uint32, bool) {
	unixConn, ok := conn.(*net.UnixConn)
	if !ok {
		return 0, false
	}
	raw, err := unixConn.SyscallConn()
	if err != nil {
		return 0, false
	}
	var cred *unix.Ucred
	var credErr error
	err = raw.Control(func(fd uintptr) {
		cred, credErr = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
	})
	if err != nil || credErr != nil {
		return 0, false
	}
	return cred.Uid, true
}

// ListenSocket opens an admin socket that only this user and root may use. A socket left by a killed process is replaced.
func ListenSocket(path string) (net.Listener, error) {
	if len(path) > 107 {
		return nil, fmt.Errorf("the path of the socket %s is longer than 107 bytes: choose a shorter --data-dir", path)
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	l, err := net.Listen("unix", path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, 0o600); err != nil {
		_ = l.Close()
		return nil, err
	}
	return ownUserOnly{l}, nil
}

package tcpinfo

import (
	"math"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Of returns the statistics of a connection.
func Of(conn net.Conn) (out Info) {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return out
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return out
	}
	_ = raw.Control(func(fd uintptr) {
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil {
			return
		}
		out.HungUp = info.State == unix.BPF_TCP_CLOSE_WAIT || info.State == unix.BPF_TCP_CLOSE
		out.Lost = info.Total_retrans > info.Dsack_dups
		out.Delivery = Delivery{Acknowledged: info.Bytes_acked, Pending: info.Unacked > 0 || info.Notsent_bytes > 0}
		// The kernel's "none yet" is the greatest value.
		if info.Min_rtt != math.MaxUint32 {
			out.RoundTrip = time.Duration(info.Min_rtt) * time.Microsecond
		}
	})
	return out
}

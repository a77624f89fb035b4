//go:build !linux

package connect

import "net"

func limitSilence(net.Conn) {}

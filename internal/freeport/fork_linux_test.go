package freeport

import (
	"net"
	"os/exec"
	"sync"
	"testing"
)

func TestAPortStaysFreeWhileProcessesStart(t *testing.T) {
	start := func() {
		if err := exec.Command("true").Run(); err != nil {
			t.Error(err)
		}
	}
	// Before its first child, Go tests the kernel with a fork that takes no lock.
	start()
	var starting sync.WaitGroup
	t.Cleanup(starting.Wait)
	starting.Go(func() {
		for t.Context().Err() == nil {
			start()
		}
	})
	var ports Ports
	for range 500 {
		listener, err := net.Listen("tcp", ports.Address())
		if err != nil {
			t.Fatal(err)
		}
		_ = listener.Close()
	}
}

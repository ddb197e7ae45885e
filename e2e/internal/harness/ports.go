package harness

import (
	"context"
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"testing"
)

// FreePorts returns addresses that were free a moment ago. No other call returns them until the test ends.
//
// Seconds may pass until a server listens at one, and a test in another process would find it free meanwhile. So each
// call also binds the UDP port of the same number, which excludes other calls but no TCP listener.
func FreePorts(t *testing.T, n int) []string {
	t.Helper()
	const first, ports = 30_000, 2_700
	var addresses []string
	for range ports {
		address := fmt.Sprint("127.0.0.1:", first+nextPort.Add(1)%ports)
		reservation, err := net.ListenPacket("udp", address)
		if err != nil {
			continue // another test has chosen it
		}
		l, err := net.Listen("tcp", address)
		if err != nil {
			_ = reservation.Close()
			continue // another program has it
		}
		t.Cleanup(func() { _ = reservation.Close() })
		defer func() { _ = l.Close() }() // held until all are chosen
		if addresses = append(addresses, l.Addr().String()); len(addresses) == n {
			return addresses
		}
	}
	t.Fatalf("no %d ports are free", n)
	return nil
}

// nextPort is where the search for free ports continues. The ports lie below the ephemeral range, so that no outgoing
// connection takes one before it is used.
var nextPort atomic.Int64

func init() { nextPort.Store(int64(os.Getpid()) * 61) }

// ListenAt listens on an address that was free a moment ago.
func ListenAt(t *testing.T, address string) net.Listener {
	t.Helper()
	var l net.Listener
	// A process that another test is just starting may still have what FreePorts has closed.
	Eventually(t, "listening at "+address, func(context.Context) (err error) {
		l, err = net.Listen("tcp", address)
		return err
	})
	return l
}

// PortPattern reserves addresses that differ by an ordinal below 9, by listening on the tenth.
func PortPattern(t *testing.T) (pattern string) {
	t.Helper()
	Eventually(t, "finding ten free ports", func(context.Context) (err error) {
		for block := 2670; block < 2680; block++ {
			var held []net.Listener
			for last := 9; last >= 0 && len(held) == 9-last; last-- {
				var l net.Listener
				if l, err = net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d%d", block, last)); err == nil {
					held = append(held, l)
				}
			}
			if len(held) == 10 {
				pattern = fmt.Sprintf("127.0.0.1:%d{ordinal}", block)
				reserved := held[0]
				t.Cleanup(func() { NoError(t, reserved.Close()) })
				held = held[1:]
			}
			for _, l := range held {
				NoError(t, l.Close())
			}
			if pattern != "" {
				return nil
			}
		}
		return err
	})
	return pattern
}

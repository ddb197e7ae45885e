// Package consensustest has the environment that the tests of the consensus packages share.
package consensustest

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"
)

// Logger returns a logger that is silent unless SKEIN_TEST_LOG is set. The tests
// stop nodes on purpose, which causes many warnings.
func Logger() *slog.Logger {
	if os.Getenv("SKEIN_TEST_LOG") == "" {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelInfo}))
}

// nextPort is where the search for a free port continues. The ports lie below the ephemeral range, so that no outgoing
// connection takes a stopped node's port. Each process starts at a different offset.
var nextPort atomic.Int64

// FreeAddress returns a loopback address that is not in use. Each call returns a different one.
func FreeAddress(t testing.TB) string {
	t.Helper()
	const first, ports = 12_000, 18_000
	for range ports {
		address := fmt.Sprint("127.0.0.1:", first+(int64(os.Getpid())*61+nextPort.Add(1))%ports)
		if l, err := net.Listen("tcp", address); err == nil {
			_ = l.Close() // only a probe
			return address
		}
	}
	t.Fatal("no port is free")
	return ""
}

// Context returns a context that ends with the test or after a minute.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

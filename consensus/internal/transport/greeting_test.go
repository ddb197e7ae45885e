package transport

import (
	"errors"
	"net"
	"testing"
	"testing/synctest"

	"skein/consensus/internal/generation"
)

// stalledChecker waits for its disk in Greeted.
type stalledChecker struct {
	GenerationChecker
	resumed chan struct{}
}

func (c stalledChecker) Greeted(generation.Greeting) { <-c.resumed }

func TestGreetingsThatWaitForTheDiskAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		resumed := make(chan struct{})
		transport := &Transport{checker: stalledChecker{resumed: resumed}}
		conn, _ := net.Pipe()
		for range maxGreetings {
			go func() { _ = transport.passGreeting(conn, hello{}) }()
		}
		synctest.Wait()
		if err := transport.passGreeting(conn, hello{}); !errors.Is(err, errRefused) {
			t.Errorf("beyond the bound: %v", err)
		}
		close(resumed)
		synctest.Wait()
		if err := transport.passGreeting(conn, hello{}); err != nil {
			t.Errorf("after the stall: %v", err)
		}
	})
}

package worker_test

import (
	"context"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc"

	"skein/worker"
)

// silentPut is a stream whose caller sends nothing.
type silentPut struct {
	grpc.ServerStream
	ctx   context.Context
	reads chan struct{}
}

func (s *silentPut) Context() context.Context     { return s.ctx }
func (s *silentPut) Send(*flight.PutResult) error { return nil }

func (s *silentPut) Recv() (*flight.FlightData, error) {
	s.reads <- struct{}{}
	<-s.ctx.Done()
	return nil, s.ctx.Err()
}

// Streams that have not shown that they may write leave room for those that have.
func TestSilentStreamsTakeNoWrites(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *worker.Config) { cfg.MaxWrites = 1 })
	n := c.nodes[0]
	table := c.createTable("t", nil, 0)
	ctx, cancel := context.WithCancel(t.Context())
	var streams sync.WaitGroup
	defer streams.Wait()
	defer cancel()
	silent := &silentPut{ctx: ctx, reads: make(chan struct{}, 3)}
	for range 3 {
		streams.Go(func() { _ = n.server.DoPut(silent) }) // it fails when the test ends
	}
	<-silent.reads // the others may have been refused
	if _, err := n.write(table, 0, "w", true, 0, 1); err != nil {
		t.Errorf("a write beside silent streams: %v", err)
	}
}

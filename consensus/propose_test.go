package consensus

import (
	"context"
	"errors"
	"testing"
	"time"

	"skein/consensus/internal/consensustest"
	"skein/internal/metastore/metastoretest"
)

// A read whose deadline falls between two ticks fails with that deadline, even if dragonboat refuses to start the
// request.
func TestMembersAreReadWithLittleTimeLeft(t *testing.T) {
	c := newCluster(t, 1, nil)
	c.start(1)
	c.ready()
	n := c.nodes[1]
	r, _ := n.Host().replicas.get(c.create(1, metastoretest.PlainTable("t", 1)).Tablets[0].ID)
	g := r.group
	if err := g.acquire(consensustest.Context(t)); err != nil {
		t.Fatal(err)
	}
	defer g.release()
	late := errors.New("late")
	ctx, cancel := context.WithTimeoutCause(consensustest.Context(t), time.Millisecond, late)
	defer cancel()
	var err error
	for range 100 { // A background read may set caughtUp again.
		g.caughtUp.Store(false)
		if err = g.verifySingleReplica(ctx); err != nil {
			break
		}
	}
	if !errors.Is(err, late) {
		t.Errorf("got %v", err)
	}
	if err := g.verifySingleReplica(consensustest.Context(t)); err != nil {
		t.Error(err)
	}
}

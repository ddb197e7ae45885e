package consensus

import (
	"fmt"
	"sync"
	"testing"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/internal/proto/consistency"
)

// A search may ask for a tablet whose replica has yet to start. The node waits only briefly, so a busy machine gets several tries.
func TestCountOfOutcomesWaitsForANewReplica(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.ready()
	newest := c.create(1, hashBuckets("first", 1))
	for try := range 10 {
		next := newest.Tablets[len(newest.Tablets)-1].ID + 1
		request := consistency.Request{Step: consistency.CountOutcomes, Groups: []catalog.TabletID{next}}
		checks, ctx := ChecksOf(c.nodes[1]), consensustest.Context(t)
		var reply consistency.Reply
		var err error
		var counting sync.WaitGroup
		counting.Go(func() { reply, err = checks.Serve(ctx, request) })
		newest = c.create(1, hashBuckets(fmt.Sprint("t", try), 1))
		counting.Wait()
		if err != nil {
			t.Fatal(err)
		}
		if counts := reply.Found().Outcomes; len(counts) == 1 && counts[0].Group == next {
			return
		}
	}
	t.Error("no count has included the new tablet")
}

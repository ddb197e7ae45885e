package consensus

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/internal/base/hlc"
	"skein/internal/metastore/metastoretest"
	"skein/storage"
)

// The wall clocks stand still, so that no promise expires on a slow machine.
func TestWritesRespectPromises(t *testing.T) {
	t.Parallel()
	var wall atomic.Int64
	wall.Store(time.Now().UnixNano())
	c := newCluster(t, 3, func(cfg *NodeConfig) {
		cfg.Host.Clock = hlc.NewClock(hlc.WithWall(func() time.Time { return time.Unix(0, wall.Load()) }))
		cfg.Host.PromiseAfter = time.Hour
	})
	c.start(1, 2, 3)
	c.ready()
	holder := PromiseHolder{Node: 9, Process: 1}
	for _, tc := range []struct {
		name                           string
		silent, forwarded, transferred bool
	}{
		{name: "revoked"},
		{name: "silent", silent: true},
		{name: "forwarded", forwarded: true},
		{name: "transferred", transferred: true},
		{name: "transferred_silent", transferred: true, silent: true},
	} {
		wall.Add(int64(time.Second))
		ctx, table := consensustest.Context(t), c.create(1, metastoretest.PlainTable(tc.name, 3))
		tablet := table.Tablets[0].ID
		leader := c.nodes[c.leader(tablet)]
		h, served := leader.Host(), hlc.Add(hlc.Physical(leader.Clock()), leaseDuration/2)
		h.RevokeWith(func(context.Context, PromiseHolder, catalog.TabletID) (uint64, error) {
			if tc.silent {
				return 0, errors.New("no answer")
			}
			return served, nil
		})
		err := h.ExtendLease(ctx, tablet)
		index, end := h.Promise(tablet, holder)
		if err != nil || index == 0 || end <= served {
			t.Fatalf("%s: promised index %d until %d, %v", tc.name, index, end, err)
		}
		writer := leader
		if tc.forwarded || tc.transferred {
			writer = c.nodes[leader.ID()%3+1]
		}
		if tc.transferred {
			c.moveLeader(leader.ID(), tablet, writer.ID())
		}
		result, err := writer.Host().Propose(ctx, tablet, insert(t, writer, table, 1))
		if err != nil || result.Outcome != storage.Committed {
			t.Fatalf("%s: %+v, %v", tc.name, result, err)
		}
		floor := served
		if tc.silent || tc.forwarded {
			floor = end
		}
		if result.Timestamp <= floor || tc.name == "revoked" && result.Timestamp > end {
			t.Errorf("%s: committed at %d, after a read at %d under a promise until %d", tc.name, result.Timestamp, served, end)
		}
		c.agree(tablet) // The leader may apply a forwarded write after the writer. Until then it promises the same end.
		if _, end := h.Promise(tablet, holder); end != 0 {
			t.Errorf("%s: a tablet that is being written promises until %d", tc.name, end)
		}
	}
}

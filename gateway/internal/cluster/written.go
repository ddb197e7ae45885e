package cluster

import (
	"context"
	"slices"
	"sync"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/proto/backupproto"
)

// tabletsPerRequest bounds a request of skein.unchanged.
const tabletsPerRequest = 4096

// WrittenTables returns the tables that may have a commit after one timestamp and up to another, in their given order.
// The others have none and will never get one. The client's metadata must have all versions up to upTo.
//
// An idle tablet stays asleep, provided that all its replicas answer. A table whose tablets cannot be reached or no
// longer exist counts as written, so the read of its changes reports the cause.
func WrittenTables(ctx context.Context, c *Client, tables []*catalog.Table, after, upTo uint64) (written []catalog.TableID, _ error) {
	snap := c.Current()
	unchanged, err := findUnchanged(ctx, c, snap, tables, flightproto.UnchangedRequest{After: after, UpTo: upTo})
	if err != nil {
		return nil, err
	}
	for _, t := range tables {
		stored, ok := snap.Meta.Stored(t.ID)
		if !ok || slices.ContainsFunc(stored.Tablets, func(tablet catalog.Tablet) bool { return !unchanged[tablet.ID] }) {
			written = append(written, t.ID)
		}
	}
	return written, nil
}

// UnchangedTablets is WrittenTables for the single tablets of a table, which must also have their marks. It returns none if
// the table no longer exists.
func UnchangedTablets(ctx context.Context, c *Client, r backupproto.UnchangedRequest) (unchanged, others []catalog.TabletID, _ error) {
	snap := c.Current()
	t, ok := snap.Meta.Stored(r.Table)
	if !ok {
		return nil, nil, nil
	}
	marks := map[catalog.TabletID]uint64{}
	for _, m := range r.Marks {
		marks[m.Tablet] = m.Time
	}
	found, err := findUnchanged(ctx, c, snap, []*catalog.Table{t}, flightproto.UnchangedRequest{After: r.After, UpTo: r.UpTo, Marks: marks})
	for _, tablet := range t.Tablets {
		if _, marked := marks[tablet.ID]; marked && found[tablet.ID] {
			unchanged = append(unchanged, tablet.ID)
		} else {
			others = append(others, tablet.ID)
		}
	}
	return unchanged, others, err
}

// findUnchanged asks the workers about the tablets of some tables.
func findUnchanged(ctx context.Context, c *Client, snap *Snapshot, tables []*catalog.Table, request flightproto.UnchangedRequest) (_ map[catalog.TabletID]bool, err error) {
	request.Authorization, err = c.Signer.Sign(ctx, flightproto.SubjectUnchanged)
	if err != nil {
		return nil, err
	}
	asked := map[string][]catalog.TabletID{}
	for _, t := range tables {
		if stored, ok := snap.Meta.Stored(t.ID); ok {
			for i := range stored.Tablets {
				for _, address := range c.workers.withoutWithdrawn(snap, snap.ReplicaAddresses(stored.Tablets[i].ID)) {
					asked[address] = append(asked[address], stored.Tablets[i].ID)
				}
			}
		}
	}
	found := &unchangedTablets{unchanged: map[catalog.TabletID]bool{}, idleOn: map[catalog.TabletID][]string{}}
	found.ask(ctx, c, request, asked)
	request.Wake = true
	found.ask(ctx, c, request, found.countIdle(snap))
	return found.unchanged, context.Cause(ctx)
}

// unchangedTablets collects the workers' answers to skein.unchanged.
type unchangedTablets struct {
	mu        sync.Mutex
	unchanged map[catalog.TabletID]bool
	idleOn    map[catalog.TabletID][]string // the addresses of the idle replicas
}

// ask asks each worker about its tablets. A worker that fails vouches for none.
func (u *unchangedTablets) ask(ctx context.Context, c *Client, request flightproto.UnchangedRequest, tablets map[string][]catalog.TabletID) {
	var running sync.WaitGroup
	for address, ids := range tablets {
		running.Go(func() {
			conn, err := c.workers.Conn(address)
			if err != nil {
				return
			}
			part := request
			for part.Tablets = range slices.Chunk(ids, tabletsPerRequest) {
				reply, err := conn.Unchanged(ctx, part)
				if err != nil {
					return
				}
				u.add(address, reply)
			}
		})
	}
	running.Wait()
}

func (u *unchangedTablets) add(address string, reply flightproto.UnchangedReply) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, id := range reply.Unchanged {
		u.unchanged[id] = true
	}
	for _, id := range reply.Idle {
		u.idleOn[id] = append(u.idleOn[id], address)
	}
}

// countIdle accepts the tablets whose members are all idle. It returns the other idle tablets, by the worker to ask again.
func (u *unchangedTablets) countIdle(snap *Snapshot) map[string][]catalog.TabletID {
	unlisted := map[catalog.TabletID]bool{} // A member of these may be missing from the descriptor.
	for _, m := range snap.Meta.Moves {
		unlisted[m.Tablet] = true
	}
	for _, r := range snap.Meta.Repairs {
		unlisted[r.Tablet] = true
	}
	again := map[string][]catalog.TabletID{}
	for id, addresses := range u.idleOn {
		slices.Sort(addresses)
		if t, ok := snap.TabletByID(id); ok && !unlisted[id] && len(slices.Compact(addresses)) == len(t.Replicas) {
			u.unchanged[id] = true
		} else if !u.unchanged[id] {
			address, known := snap.LeaderAddress(id)
			if !known || !slices.Contains(addresses, address) {
				address = addresses[0]
			}
			again[address] = append(again[address], id)
		}
	}
	return again
}

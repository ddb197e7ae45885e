package cluster

import (
	"context"
	"sync"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/retry"
	"skein/internal/proto/backupproto"
	"skein/internal/schema/roworigin"
	"skein/sqlstate"
)

// concurrentMarks bounds the tablets that one backup marks at a time.
const concurrentMarks = 16

// tabletMarker is one run of MarkTablets.
type tabletMarker struct {
	client        *Client
	authorization []byte

	mu     sync.Mutex
	done   map[catalog.TabletID]bool
	sought map[roworigin.Mark]bool // the marks that are asked for, and not found yet
	reply  backupproto.MarkTabletsReply
}

// MarkTablets puts the mark of a backup into the tablets of a table. It follows splits and moves.
func MarkTablets(ctx context.Context, c *Client, r backupproto.MarkTabletsRequest) (_ backupproto.MarkTabletsReply, err error) {
	m := &tabletMarker{client: c, done: map[catalog.TabletID]bool{}, sought: map[roworigin.Mark]bool{}}
	for _, id := range r.Skip {
		m.done[id] = true
	}
	for _, mark := range r.Ask {
		m.sought[mark] = true
	}
	err = retry.Keeping.Do(ctx, c.Backoff, func(retry.Attempt) (bool, error) {
		err := m.markRest(ctx, r.Table)
		return retry.IsTransient(err), err
	})
	return m.reply, err
}

// markRest marks the present tablets that are not done.
func (m *tabletMarker) markRest(ctx context.Context, id catalog.TableID) (err error) {
	snap := m.client.Current()
	t, ok := snap.Meta.Stored(id)
	if !ok {
		return sqlstate.New(sqlstate.UndefinedTable, "there is no table with id %d", id)
	}
	m.authorization, err = m.client.Signer.Sign(ctx, flightproto.SubjectMarkTablet)
	if err != nil {
		return err
	}
	var rest []catalog.TabletID
	for i := range t.Tablets {
		if !m.done[t.Tablets[i].ID] {
			rest = append(rest, t.Tablets[i].ID)
		}
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentMarks)
	for _, tablet := range rest {
		group.Go(func() error { return m.mark(ctx, snap, tablet) })
	}
	return group.Wait()
}

// mark asks the replicas of a tablet in turn, until one has put the mark into the log.
func (m *tabletMarker) mark(ctx context.Context, snap *Snapshot, id catalog.TabletID) error {
	mark := roworigin.Mark{Tablet: id, Time: m.client.Clock.Now()}
	var err error = sqlstate.New(sqlstate.CannotConnectNow, "no worker has a replica of tablet %d", id)
	for _, address := range snap.ReplicasLeaderFirst(id) {
		var marks []roworigin.Mark
		if marks, err = m.send(ctx, address, mark); err == nil {
			m.record(mark, marks)
		}
		if err == nil || ctx.Err() != nil || !retry.IsTransient(err) {
			break
		}
	}
	return err
}

func (m *tabletMarker) send(ctx context.Context, address string, mark roworigin.Mark) ([]roworigin.Mark, error) {
	conn, err := m.client.workers.Conn(address)
	if err != nil {
		return nil, err
	}
	ctx, abandon := context.WithCancelCause(ctx)
	defer abandon(nil)
	defer m.client.Monitor.HoldLease([]string{address}, abandon)()
	marks, err := conn.MarkTablet(ctx, flightproto.MarkTabletRequest{Authorization: m.authorization, Mark: mark})
	if err != nil && ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return marks, err
}

// record notes the new mark of a tablet, and all that the tablet has.
func (m *tabletMarker) record(added roworigin.Mark, all []roworigin.Mark) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.done[added.Tablet], m.reply.Added = true, append(m.reply.Added, added)
	for _, mark := range all {
		if m.sought[mark] {
			delete(m.sought, mark)
			m.reply.Found = append(m.reply.Found, mark)
		}
	}
}

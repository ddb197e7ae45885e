package txn

import (
	"context"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/flightproto/pb"
)

// heartbeatInterval is how often workers are told that the coordinator of a transaction
// lives. Readers ask for the outcome after a good two seconds, and what nobody has
// vouched for is dropped after half a minute.
const heartbeatInterval = time.Second

// heartbeat tells a table's workers that a transaction's coordinator is alive. It
// runs from the first staged row until the outcome is known. Without it, workers
// could abort the transaction while the client or a participant is slow.
type heartbeat struct {
	mu   sync.Mutex
	stop context.CancelFunc // nil while nobody is told
	over <-chan struct{}    // closed when the context has ended that it was begun with
	told sync.WaitGroup
}

// startHeartbeat begins to tell of the writer's transaction, unless that is done already. It
// lasts as long as ctx; a step that outlives the one before calls it with its own.
func (w *Writer) startHeartbeat(ctx context.Context) {
	l := &w.heartbeat
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stop != nil && !isDone(l.over) {
		return
	}
	l.halt()
	ctx, l.stop = context.WithCancel(ctx)
	l.over = ctx.Done()
	txn, table := w.txn, w.table.ID
	l.told.Go(func() {
		tick := time.NewTicker(heartbeatInterval)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
				w.manager.sendHeartbeat(ctx, txn, table)
			}
		}
	})
}

// end stops it and waits for that.
func (l *heartbeat) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.halt()
}

// halt is end for who holds the lock.
func (l *heartbeat) halt() {
	if l.stop != nil {
		l.stop()
		l.told.Wait()
		l.stop = nil
	}
}

func isDone(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// sendHeartbeat sends one heartbeat to every worker with a replica of the table.
func (m *Manager) sendHeartbeat(ctx context.Context, txn string, id catalog.TableID) {
	authorization, err := m.cluster.Sign(ctx, txn)
	if err != nil {
		m.log.Warn("signing for a transaction that goes on failed", "txn", txn, "err", err)
		return
	}
	snap := m.cluster.Current()
	table, ok := snap.TableByID(id)
	if !ok {
		return // dropped: the transaction will hear of it
	}
	var addresses []string
	for i := range table.Tablets {
		addresses = append(addresses, snap.ReplicaAddresses(table.Tablets[i].ID)...)
	}
	slices.Sort(addresses)
	var told sync.WaitGroup
	for _, addr := range slices.Compact(addresses) {
		told.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, heartbeatInterval)
			defer cancel()
			if conn, err := m.cluster.Workers().Conn(addr); err == nil {
				_, _ = conn.Transact(ctx, &pb.TransactRequest{ // told again soon
					Step: pb.TransactRequest_KEEP, TransactionId: txn, Authorization: authorization,
				})
			}
		})
	}
	told.Wait()
}

package twophase

import (
	"context"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/flightproto/pb"
)

// heartbeatInterval must stay well below the workers' timeouts. By default, a blocked reader starts to resolve a
// transaction after 2.5 s, and staged rows without heartbeats are dropped after 30 s.
const heartbeatInterval = time.Second

// Heartbeat tells a table's workers that a transaction's coordinator is alive. It
// runs from the first staged row until the outcome is known. Without it, workers
// could abort the transaction while the client or a participant is slow.
type Heartbeat struct {
	client *Client

	mu      sync.Mutex
	stop    context.CancelFunc // nil while stopped
	over    <-chan struct{}    // closed when the context of the last Start ends
	senders sync.WaitGroup
}

// NewHeartbeat returns a Heartbeat that has not started.
func (c *Client) NewHeartbeat() *Heartbeat { return &Heartbeat{client: c} }

// Start sends heartbeats until Stop is called or ctx ends. It does nothing if heartbeats are running. A later step
// calls it again with its own context, in case the earlier context has ended.
func (h *Heartbeat) Start(ctx context.Context, txn string, table catalog.TableID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.stop != nil && !isDone(h.over) {
		return
	}
	h.halt()
	ctx, h.stop = context.WithCancel(ctx)
	h.over = ctx.Done()
	h.senders.Go(func() {
		tick := time.NewTicker(heartbeatInterval)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
				h.client.sendHeartbeat(ctx, txn, table)
			}
		}
	})
}

// Stop returns when no further heartbeat is sent.
func (h *Heartbeat) Stop() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.halt()
}

// halt is Stop for a caller that holds mu.
func (h *Heartbeat) halt() {
	if h.stop != nil {
		h.stop()
		h.senders.Wait()
		h.stop = nil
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
func (c *Client) sendHeartbeat(ctx context.Context, txn string, id catalog.TableID) {
	authorization, err := c.cluster.Signer.Sign(ctx, txn)
	if err != nil {
		c.log.Warn("signing a transaction heartbeat failed", "txn", txn, "err", err)
		return
	}
	snap := c.cluster.Current()
	table, ok := snap.TableByID(id)
	if !ok {
		return // The table was dropped, which a later step reports.
	}
	var addresses []string
	for i := range table.Tablets {
		addresses = append(addresses, snap.ReplicaAddresses(table.Tablets[i].ID)...)
	}
	slices.Sort(addresses)
	var senders sync.WaitGroup
	for _, addr := range slices.Compact(addresses) {
		senders.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, heartbeatInterval)
			defer cancel()
			if conn, err := c.cluster.Workers().Conn(addr); err == nil {
				_, _ = conn.Transact(ctx, &pb.TransactRequest{ // The next heartbeat is the retry.
					Step: pb.TransactRequest_KEEP, TransactionId: txn, Authorization: authorization,
				})
			}
		})
	}
	senders.Wait()
}

package worker

import (
	"maps"
	"sync"
	"time"

	"skein/flightproto/pb"
)

// tableWaitLife is how long a reported wait counts. Gateways report twice a second.
const tableWaitLife = time.Second

// tableWaits relays the wait-for edges of table locks between gateways. Only the waiter's gateway has such an edge, and
// the other gateways need it to detect deadlocks.
type tableWaits struct {
	mu    sync.Mutex
	waits map[string]tableWait // by waiter
}

type tableWait struct {
	holder     string
	reportedAt time.Time
}

// update replaces the waits of one gateway's transactions, and returns those of all.
func (t *tableWaits) update(request *pb.KeepRequest, now time.Time) (all []*pb.KeepResponse_Wait) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.waits == nil {
		t.waits = map[string]tableWait{}
	}
	maps.DeleteFunc(t.waits, func(_ string, w tableWait) bool { return now.Sub(w.reportedAt) > tableWaitLife })
	for _, txn := range request.GetOpen() {
		delete(t.waits, txn)
	}
	for _, w := range request.GetWaits() {
		if len(t.waits) < maxTrackedTxns {
			t.waits[w.GetWaiter()] = tableWait{w.GetHolder(), now}
		}
	}
	for waiter, w := range t.waits {
		all = append(all, &pb.KeepResponse_Wait{Waiter: waiter, Holder: w.holder})
	}
	return all
}

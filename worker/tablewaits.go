package worker

import (
	"maps"
	"sync"
	"time"

	"skein/flightproto/pb"
)

// tableWaitLife is how long a reported wait counts. Gateways report twice a second.
const tableWaitLife = time.Second

// tableWaits passes on who waits for the lock of a table. Only a transaction's gateway knows that,
// and the other gateways need it to find deadlocks.
type tableWaits struct {
	mu    sync.Mutex
	waits map[string]tableWait // by waiter
}

type tableWait struct {
	holder string
	heard  time.Time
}

// update replaces the waits of one gateway's transactions, and returns those of all.
func (t *tableWaits) update(request *pb.KeepRequest, now time.Time) (all []*pb.KeepResponse_Wait) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.waits == nil {
		t.waits = map[string]tableWait{}
	}
	maps.DeleteFunc(t.waits, func(_ string, w tableWait) bool { return now.Sub(w.heard) > tableWaitLife })
	for _, txn := range request.GetOpen() {
		delete(t.waits, txn)
	}
	for _, w := range request.GetWaits() {
		if len(t.waits) < maxKept {
			t.waits[w.GetWaiter()] = tableWait{w.GetHolder(), now}
		}
	}
	for waiter, w := range t.waits {
		all = append(all, &pb.KeepResponse_Wait{Waiter: waiter, Holder: w.holder})
	}
	return all
}

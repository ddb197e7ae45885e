package worker

import (
	"context"
	"sync"

	"skein/catalog"
	"skein/internal/base/parallel"
	"skein/storage"
)

// maxRecoveries bounds the transactions that the resolver's rounds work on at once. Further ones wait for a later round.
const maxRecoveries = 256

// decision identifies a transaction with its primary. A named write that was sent again can have another primary under the same id.
type decision struct {
	txn     string
	primary catalog.TabletID
}

// overdueTxn is a transaction that has been prepared on a tablet for Config.ResolveAfter.
type overdueTxn struct {
	tablet catalog.TabletID
	storage.InDoubt
}

// recoveries are the attempts that the resolver's rounds have started. A round does not wait for them. Otherwise one hung primary
// would delay the expiry of locks, and the transactions of all other tables on the worker.
type recoveries struct {
	mu      sync.Mutex
	running map[decision]bool
}

// begin reports whether an attempt on a transaction may start. If so, the caller calls end afterwards.
func (r *recoveries) begin(d decision) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running[d] || len(r.running) >= maxRecoveries {
		return false
	}
	if r.running == nil {
		r.running = map[decision]bool{}
	}
	r.running[d] = true
	return true
}

func (r *recoveries) end(d decision) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.running, d)
}

// recoverAll starts an attempt on each of some transactions, unless one is still running. Those whose primary has been silent
// come last, so that they cannot crowd out the others.
func (r *resolver) recoverAll(ctx context.Context, overdue []overdueTxn) {
	var fresh, silent []decision
	participants := map[decision][]overdueTxn{}
	for _, t := range overdue {
		d := decision{t.Txn, t.Primary}
		switch _, open := r.silences.of(preparedTxn{t.tablet, t.Txn}); {
		case participants[d] != nil:
		case open:
			silent = append(silent, d)
		default:
			fresh = append(fresh, d)
		}
		participants[d] = append(participants[d], t)
	}
	for _, d := range append(fresh, silent...) {
		if r.recoveries.begin(d) {
			r.service.tasks.Go(func() {
				defer r.recoveries.end(d)
				r.recoverOne(ctx, participants[d])
			})
		}
	}
}

// recoverOne tries to resolve a transaction on its participants here. There may be thousands. The attempt on the first one shows
// whether the coordinator is alive, or the primary damaged.
func (r *resolver) recoverOne(ctx context.Context, participants []overdueTxn) {
	first, rest := participants[0], participants[1:]
	if lives, err := r.attempt(ctx, first.tablet, first.InDoubt); lives || r.blocksAll(first.Txn, err) {
		return
	}
	_ = parallel.Each(len(rest), releaseCalls, func(i int) error {
		_, _ = r.attempt(ctx, rest[i].tablet, rest[i].InDoubt) // It logs a failure, and the next round tries again.
		return ctx.Err()
	})
}

package backend

import (
	"context"
	"time"

	"skein/gateway/internal/retry"
	"skein/internal/metastore/advisory"
	"skein/sqlstate"
)

// deadlockInterval is the period of the search for deadlocks, and the wait after which a claim causes one.
const deadlockInterval = 400 * time.Millisecond

// resolveDeadlocks breaks the cycles that include a wait for an advisory lock, until ctx ends. Package txn breaks the
// others. The victim is the latest claim in the cycle, so all gateways agree on it. The graph can have stale edges, so
// two rounds must name the same victim.
func (d *Directory) resolveDeadlocks(ctx context.Context) {
	var victims map[uint64]bool
	for ; ctx.Err() == nil; retry.Sleep(ctx, deadlockInterval) {
		if d.locks.AwaitWaiter(ctx); !d.locks.Waited(deadlockInterval) {
			continue
		}
		w, err := d.Waits(ctx)
		if err != nil { // The waits fail by themselves if the meta group stays unreachable.
			continue
		}
		before := victims
		victims = map[uint64]bool{}
		for _, c := range w.claims {
			switch {
			case c.Granted || ctx.Err() != nil:
			case w.isVictim(c):
				victims[c.Number] = true
				if before[c.Number] {
					d.locks.Interrupt(c, sqlstate.New(sqlstate.Deadlock, "deadlock detected").
						WithDetail("Process %d waits for an advisory lock behind the processes %v, and one of them waits for it in turn.", c.PID, w.Blocking(c.PID)).
						WithHint("Release the session's locks and retry. Take locks in one order."))
				}
			case w.mustOvertake(c):
				d.locks.Overtake(c)
			}
		}
	}
}

// holders returns the sessions that hold a claim's key in a conflicting mode.
func (w *Waits) holders(c *advisory.Claim) (list []party) {
	for o := range w.queues[c.Key].Blockers(c) {
		if !o.Granted {
			break
		}
		list = append(list, party{pid: o.PID})
	}
	return list
}

// isVictim reports whether a claim is the latest in a cycle that no order of the queues would break.
func (w *Waits) isVictim(c *advisory.Claim) bool {
	return w.inCycle(c, func(o *advisory.Claim) []party {
		if o.Number > c.Number {
			return nil
		}
		return w.holders(o)
	})
}

// mustOvertake reports whether a claim is in a cycle only because it queues behind another waiter.
func (w *Waits) mustOvertake(c *advisory.Claim) bool {
	return w.holders(c) == nil && w.inCycle(c, func(o *advisory.Claim) []party {
		if holders := w.holders(o); holders != nil {
			return holders
		}
		var ahead []party
		for waiter := range w.queues[o.Key].Blockers(o) {
			ahead = append(ahead, party{pid: waiter.PID})
		}
		return ahead
	})
}

// inCycle reports whether a claim's session waits for itself. edges returns whom a claim waits for.
func (w *Waits) inCycle(c *advisory.Claim, edges func(*advisory.Claim) []party) bool {
	seen := map[party]bool{}
	for queue := edges(c); len(queue) > 0; queue = queue[1:] {
		switch next := queue[0]; {
		case next.pid == c.PID:
			return true
		case !seen[next]:
			seen[next], queue = true, append(queue, w.blockers[next]...)
			for _, o := range w.awaited[next] {
				queue = append(queue, edges(o)...)
			}
		}
	}
	return false
}

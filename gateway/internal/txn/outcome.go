package txn

import (
	"context"
	"log/slog"
	"slices"

	"skein/gateway/internal/audit"
)

// The outcomes of a statement's changes, as the audit log names them.
const (
	outcomeCommitted  = "committed"
	outcomeRolledBack = "rolled_back"
	outcomeUnknown    = "unknown"
)

// Outcomes writes to the audit log whether the changes of each statement were committed.
type Outcomes struct {
	level    int
	watchers []watcher // ordered by level
}

type watcher struct {
	level  int
	notify func(outcome string)
}

// Record writes one record when the running statement's changes are committed or undone. A rollback to a
// savepoint undoes them too. The attribute names the statement.
func (o *Outcomes) Record(ctx context.Context, log *slog.Logger, user string, statement slog.Attr) {
	from := audit.WithHost(context.Background(), audit.Host(ctx))
	o.watchers = append(o.watchers, watcher{o.level, func(outcome string) {
		audit.Record(from, log, audit.Outcome, user, nil, statement, slog.String("outcome", outcome))
	}})
}

// from returns the index of the first watcher of the levels from at on.
func (o *Outcomes) from(at int) int {
	i, _ := slices.BinarySearchFunc(o.watchers, at, func(w watcher, at int) int { return w.level - at })
	return i
}

func (o *Outcomes) merge(at int) {
	for i := o.from(at); i < len(o.watchers); i++ {
		o.watchers[i].level = at - 1
	}
	o.level = at - 1
}

// report passes the outcome to the watchers of the levels from at on, and removes them.
func (o *Outcomes) report(at int, outcome string) {
	first := o.from(at)
	for _, w := range o.watchers[first:] {
		w.notify(outcome)
	}
	o.watchers, o.level = slices.Delete(o.watchers, first, len(o.watchers)), at-1
}

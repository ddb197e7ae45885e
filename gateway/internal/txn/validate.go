package txn

import (
	"context"
	"slices"

	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/retry"
	"skein/planner"
	"skein/sqlstate"
)

// QueryFunc optimizes and runs a query in the transaction of ctx. If validation is not nil, the
// query reads the uncommitted rows that it names instead.
type QueryFunc func(ctx context.Context, root planner.Node, validation *pb.Uncommitted, emit func(*columnar.Batch) error) error

// SetQueryFunc must be called before the first write.
func (m *Manager) SetQueryFunc(query QueryFunc) { m.query = query }

// constrained reports whether the writer's rows bear on a unique index or a foreign key.
func (w *Writer) constrained() bool { return len(w.keys) > 0 || !w.references.empty() }

// validates reports whether the transaction that w decides must be validated.
func (w *Writer) validates() bool {
	return w.constrained() || slices.ContainsFunc(w.peers, (*Writer).constrained)
}

// validate checks the unique indexes and foreign keys of a prepared transaction against the
// committed and the other prepared ones.
func (w *Writer) validate(ctx context.Context) error {
	ctx = With(ctx, nil)
	for _, writer := range append([]*Writer{w}, w.peers...) {
		for attempt := 1; writer.constrained(); attempt++ {
			table, ok := w.cluster.Current().TableByID(writer.table.ID) // with its present tablets
			if !ok || table.Version != writer.table.Version {
				return tabletsChanged(writer.table)
			}
			err := w.manager.collisions(ctx, table, writer.keys, &pb.Uncommitted{Prepared: w.txn})
			if err == nil {
				err = writer.validateReferences(ctx, w.txn)
			}
			if err == nil {
				break
			}
			if attempt == retry.MaxAttempts || !retry.NeedsReplan(err) || w.cluster.Backoff(ctx, attempt, err) != nil {
				return err
			}
		}
	}
	return nil
}

// checkTimeKey has the timestamp that a check reads at. Such a read leaves the snapshot movable.
type checkTimeKey struct{}

// checkLatest runs a check on the latest rows and the transaction's own. If that finds a
// violation, concurrent reports whether the snapshot has none.
func (t *Transaction) checkLatest(ctx context.Context, violation sqlstate.Code, check func(context.Context) error) (concurrent bool, err error) {
	ctx = With(ctx, t)
	err = check(context.WithValue(ctx, checkTimeKey{}, t.manager.cluster.Now()))
	return err != nil && sqlstate.CodeOf(err) == violation && check(context.WithValue(ctx, checkTimeKey{}, t.Snapshot())) == nil, err
}

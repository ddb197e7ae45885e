package worker

import (
	"context"
	"fmt"

	"skein/catalog"
	"skein/sqlstate"
)

// pinForReadCheck pins the snapshot in which a prepared transaction looks for changes of what it has read. The table's AsOf
// is the transaction's commit timestamp. No other transaction can prepare or commit at or below it afterwards.
func (s *fragmentService) pinForReadCheck(ctx context.Context, table *catalog.Table, descriptor *catalog.Tablet, txn string) (Snapshot, error) {
	if err := s.observe(table.AsOf); err != nil {
		return nil, err
	}
	tablet, err := s.replicas.replica(ctx, table, descriptor)
	if err != nil {
		return nil, err
	}
	stored, ok := tablet.(realTablet)
	if !ok {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a tablet of type %T does not support SERIALIZABLE", tablet)
	}
	// A commit that precedes the transaction's snapshot must not look like a prepared change.
	if err := s.resolver.awaitAcknowledged(ctx, descriptor.ID); err != nil {
		return nil, err
	}
	if err := s.node.ReadAt(ctx, descriptor.ID, table.AsOf); err != nil {
		return nil, err
	}
	var pinned realSnapshot
	err = s.whenReadable(ctx, table, descriptor.ID, func() (err error) {
		pinned.Snapshot, err = stored.ReadCheckSnapshot(table.AsOf, txn)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("checking the reads of tablet %d of table %s: %w", descriptor.ID, table.QualifiedName(), historyGone(table, err))
	}
	return pinned, nil
}

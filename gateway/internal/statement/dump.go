package statement

import (
	"cmp"
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/audit"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// DumpCatalog returns the definitions, users and settings of the cluster to a member of pg_backup. In a
// transaction, they are those of its snapshot. The result has no keys and no temporary objects.
func (e *Executor) DumpCatalog(ctx context.Context) (dump *metastore.MetaSnapshot, err error) {
	id, text := cluster.NewID(), "DUMP CATALOG"
	err = e.track(ctx, nil, tracking{}, id, "call", text, new(int64), func(ctx context.Context, tx *txn.Transaction, e *Executor) error {
		if err := e.requireBackup(ctx, tx, "back up or restore the cluster"); err != nil {
			return err
		}
		dump, err = e.dumpCatalog(ctx, tx)
		return err
	})
	e.record(ctx, nil, audit.Call, id, text, err)
	return dump, err
}

func (e *Executor) dumpCatalog(ctx context.Context, tx *txn.Transaction) (*metastore.MetaSnapshot, error) {
	if err := e.cluster.Refresh(ctx, false); err != nil {
		return nil, err
	}
	now := e.cluster.Current().Meta
	if tx != nil {
		e.cluster.Clock.Observe(now.Timestamp)
		// Read the metadata again after the snapshot, so that no sequence lags behind the values in the rows.
		before, at := tx.Snapshot.Catalog(), tx.Snapshot.At()
		if err := cmp.Or(e.cluster.Lease.ConfirmAt(ctx, e.state, at), e.cluster.Clock.CheckSnapshot(at), e.cluster.Refresh(ctx, false)); err != nil {
			return nil, err
		}
		now = e.cluster.Current().Meta
		same := func(a, b *catalog.Table) bool { return a.ID == b.ID && a.Version == b.Version }
		sameObject := func(a, b *catalog.Object) bool { return a.ID == b.ID && a.Revision == b.Revision }
		if before.Timestamp > at || !slices.EqualFunc(permanentObjects(before), permanentObjects(now), sameObject) ||
			!slices.EqualFunc(permanent(before.Tables), permanent(now.Tables), same) || !slices.EqualFunc(permanent(before.Views), permanent(now.Views), same) {
			return nil, sqlstate.New(sqlstate.SerializationFailure, "a table was defined while the snapshot was taken").WithHint("Roll back, and run the transaction again.")
		}
	}
	dump := &metastore.MetaSnapshot{
		Version: now.Version, ClusterID: now.ClusterID, Tables: permanent(now.Tables), Views: permanent(now.Views), Schemas: now.Schemas,
		Comments: now.Comments, Settings: now.Settings, Users: now.Users, Policy: now.Policy, Nodes: now.InUse(), Objects: permanentObjects(now),
		Compatibility: now.Compatibility,
		Sequences: slices.DeleteFunc(slices.Clone(now.Sequences), func(q *metastore.SequenceState) bool {
			return q.Temporary != nil || q.OwnerTable != 0 && metastore.VisibleTable(now, q.OwnerTable) == nil
		}),
	}
	return dump, e.sessions.Check(ctx, e.env(tx), func(a metastore.Access) error {
		for i, t := range dump.Tables { // The backup of a table fails if this removes any of its split keys.
			dump.Tables[i] = new(*a.WithoutHiddenSplits(t))
			dump.Tables[i].Mirror = "" // After a restore, a mirror must claim its tables again.
			dump.Tables[i].View = t.View.WithoutCompleteness()
		}
		return nil
	})
}

func permanentObjects(meta *metastore.MetaSnapshot) []*catalog.Object {
	return slices.DeleteFunc(slices.Clone(meta.Objects), func(o *catalog.Object) bool { return o.Temporary != nil })
}

func permanent(relations []*catalog.Table) []*catalog.Table {
	return slices.DeleteFunc(slices.Clone(relations), func(t *catalog.Table) bool { return t.Temporary != nil })
}

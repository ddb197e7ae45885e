package define

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/ddl"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/internal/base/notice"
	"skein/internal/metastore"
	"skein/sql/bind"
)

// Vacuum runs VACUUM and ANALYZE. In a transaction, ANALYZE measures the committed rows, and a rollback keeps its statistics.
func (e *Executor) Vacuum(ctx context.Context, env txn.Env, b *bind.Vacuum) error {
	if env.Tx != nil && (b.Compact || !env.Tx.FollowsPostgreSQL()) { // Released Flight clients react to this error by committing and retrying.
		return ddl.NotInTransaction()
	}
	snap, err := e.cluster.Fresh(ctx)
	if err != nil {
		return err
	}
	in, err := e.sessions.Scope(ctx, env)
	if err != nil {
		return err
	}
	tables, access := b.Tables, in.Access(snap)
	for _, t := range tables {
		if err := access.OwnTable(t); err != nil {
			return err
		}
	}
	all := len(b.Tables)+len(b.Missing) == 0
	if all {
		tables = slices.DeleteFunc(slices.Clone(snap.Tables()), func(t *catalog.Table) bool { return !in.Visible(t) || !access.Owns(t.ACL) })
	}
	work := flightproto.Maintenance{Compact: b.Compact, Analyze: b.Analyze}
	if b.Compact {
		named, err := droppedTables(in, snap, b.Missing)
		if err != nil {
			return err
		}
		until, err := e.endHistory(ctx, snap.Meta, access, slices.Concat(tables, named), all)
		if err != nil {
			return err
		}
		work.Forget, err = e.txns.Announce(ctx)
		if err != nil {
			return err
		}
		notice.From(ctx).Add(endedHistoryNotice(snap.Meta, tables, until))
	}
	var states []*catalog.Table
	for _, t := range tables {
		if state := metastore.StateTable(snap.Meta, t.ID); state != nil {
			states = append(states, state)
		}
	}
	return e.cluster.Maintain(ctx, slices.Concat(tables, states), work)
}

// droppedTables returns for each name the newest retired table that had it and that the caller owns.
func droppedTables(in *sessionctx.Scope, snap *cluster.Snapshot, names []bind.MissingTable) (tables []*catalog.Table, err error) {
	access := in.Access(snap)
	for _, missing := range names {
		named, err := retiredNamed(in, snap, missing.Name)
		if len(named) == 0 {
			return nil, cmp.Or(err, missing.Err)
		}
		if err := access.Own("dropped table "+named[0].Table.QualifiedName(), snap.Meta.PresentACL(named[0])); err != nil {
			return nil, err
		}
		tables = append(tables, named[0].Table)
	}
	return tables, nil
}

// endHistory discards the historical definitions of tables, and the caller's dropped or replaced tables that share a
// name or a lineage with them. With all, it discards every such table of the caller. It returns the EndHistory.Until
// that it has applied.
func (e *Executor) endHistory(ctx context.Context, meta *metastore.MetaSnapshot, access metastore.Access, tables []*catalog.Table, all bool,
) (map[catalog.TableID]uint64, error) {
	request := metastore.EndHistory{Until: map[catalog.TableID]uint64{}}
	names, lineages := map[string]bool{}, map[catalog.TableID]bool{}
	for _, t := range tables {
		names[t.QualifiedName()], lineages[meta.Lineage(t)] = true, true
		if former := meta.Histories[t.ID].OrEmpty().Former; len(former) > 0 {
			request.Until[t.ID] = former[len(former)-1].Until
		}
	}
	for _, r := range meta.Retired {
		if (all || names[r.Table.QualifiedName()] || lineages[meta.Lineage(r.Table)]) && access.Owns(meta.PresentACL(r)) {
			request.Until[r.Table.ID] = r.At
		}
	}
	if err := e.spareArchived(ctx, tables, request.Until); err != nil || len(request.Until) == 0 {
		return nil, err
	}
	return request.Until, e.cluster.Apply(ctx, request)
}

// endedHistoryNotice says what a VACUUM of some tables has made impossible to undo. It is "" if they keep no history.
func endedHistoryNotice(meta *metastore.MetaSnapshot, tables []*catalog.Table, until map[catalog.TableID]uint64) string {
	var current, dropped, losses []string
	for _, t := range tables {
		if len(t.Tablets) > 0 && t.Temporary == nil && meta.HistoryRetention(t) > 0 {
			current = append(current, t.QualifiedName())
		}
	}
	for _, r := range meta.Retired {
		if r.CanUndrop() && until[r.Table.ID] >= r.At {
			dropped = append(dropped, r.Table.QualifiedName())
		}
	}
	if current != nil {
		losses = append(losses, "the earlier changes of "+firstNames(current)+" can no longer be restored, or read with AS OF SYSTEM TIME or changes()")
	}
	if dropped != nil {
		losses = append(losses, "UNDROP can no longer bring back "+firstNames(dropped))
	}
	if losses == nil {
		return ""
	}
	return "VACUUM has discarded the history that undo needs: " + strings.Join(losses, "; ") +
		"; to keep the history, run ANALYZE instead, and compaction frees the space once history_retention has passed"
}

// firstNames lists a few of the distinct names, and counts the others.
func firstNames(names []string) string {
	const shown = 5
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}

// spareArchived waits for the archives that have yet to read the last changes of some tables, or the history that ends
// at until. For an archive that is far behind, it lowers until and adds a notice. The workers then keep the rows.
func (e *Executor) spareArchived(ctx context.Context, tables []*catalog.Table, until map[catalog.TableID]uint64) error {
	now, needed := e.cluster.Clock.Now(), uint64(0)
	held, err := cluster.HeldFrom(ctx, e.cluster)
	if err != nil || held == 0 {
		return err
	}
	tables = slices.DeleteFunc(slices.Clone(tables), func(t *catalog.Table) bool { return t.Temporary != nil || len(t.Tablets) == 0 })
	if written, err := cluster.WrittenTables(ctx, e.cluster, tables, min(held, now), now); err != nil {
		return err
	} else if len(written) > 0 {
		needed = now
	}
	for _, end := range until {
		needed = max(needed, end)
	}
	if held, err = cluster.AwaitArchives(ctx, e.cluster, needed); err != nil || held == 0 {
		return err
	}
	for id, end := range until {
		until[id] = min(end, held)
	}
	notice.From(ctx).Add("the history since " + metastore.TimeText(held) + " stays, because skein backup --follow still needs it; run VACUUM again when it has caught up, or 10 minutes after it has stopped")
	return nil
}

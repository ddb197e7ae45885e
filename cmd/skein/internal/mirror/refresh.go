package mirror

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pglogrepl"

	"skein/cmd/skein/internal/pgsource"
	"skein/internal/base/compat"
)

// maxHeldBytes bounds the WAL of a transaction that changes columns.
const maxHeldBytes = 1 << 30

// maxHeldTables bounds the tables that it alters while the gate compat.LargeCatalogs is closed. Its definitions must
// then fit into 1 MiB, and each statement takes longer with every altered table.
const maxHeldTables = 16

// redefine returns the definitions that have changed in the catalog, the errors of the tables that need a new copy
// instead, and the end of the WAL after the catalog was read.
func (f *follower) redefine(ctx context.Context, entries []*entry) (map[*entry]*table, tableErrors, pglogrepl.LSN, error) {
	known := make([]fingerprints, len(entries))
	for i, e := range entries {
		known[i] = e.Table.Fingerprints
	}
	changed, err := f.source.outdated(ctx, known...)
	entries = slices.DeleteFunc(slices.Clone(entries), func(e *entry) bool {
		return e.Table.Fingerprints != nil && !e.Table.Fingerprints.among(changed) && !(f.source.bounds && e.Table.lacksBounds())
	})
	if err != nil || len(entries) == 0 {
		return nil, nil, 0, err
	}
	tables, err := f.source.describe(ctx, entries)
	if err != nil {
		return nil, nil, 0, err
	}
	// The message flushes the WAL, which may lack an asynchronous commit that the catalog shows.
	flushed, err := f.source.writeMessage(ctx)
	if err != nil {
		return nil, nil, 0, err
	}
	next, problems := map[*entry]*table{}, tableErrors{}
	for _, e := range entries {
		if t := tables[e.OID]; t == nil {
			problems[e.ID] = errChanged
		} else if err := f.prepare(e, t); err != nil {
			problems[e.ID] = needsCopy("%v", err)
		} else if err := t.reconcile(e.Table, f.state.position, flushed); err != nil {
			problems[e.ID] = err
		} else if err := f.source.checkNewTypes(ctx, f.stream.Slot, t, e.Table); isOutdated(err) {
			problems[e.ID] = err
		} else if err != nil {
			return nil, nil, 0, err
		} else {
			next[e] = t
		}
	}
	return next, problems, flushed, nil
}

// alterTables gives the tables their current columns, ahead of the stream. Older tuples are mapped to these columns.
// The changes commit together with the source transactions that made them, unless that exceeds maxHeldBytes or
// maxHeldTables.
func (f *follower) alterTables(ctx context.Context) error {
	next, problems, flushed, err := f.redefine(ctx, f.entries)
	if err != nil {
		return err
	}
	if len(problems) > 0 {
		return problems
	}
	for e, t := range next {
		if err := f.createEnums(ctx, t); err != nil {
			return asTableError(e, err)
		}
	}
	if err := alterEach(ctx, f, next); err != nil {
		return err
	}
	for _, e := range f.entries {
		f.warnOfColumns(e)
	}
	if !f.target.open {
		return nil
	}
	if f.end != noEnd || flushed > f.state.position+maxHeldBytes {
		return f.commitColumns(ctx)
	}
	f.holdUntil = flushed
	return f.target.recordIDs(ctx, f.entries)
}

// alterEach applies new definitions, and leaves the last transaction open.
func alterEach(ctx context.Context, f *follower, next map[*entry]*table) (err error) {
	together, altered := len(next) <= maxHeldTables, 0
	if !together {
		if together, err = gateOpen(ctx, f.target.target, compat.LargeCatalogs); err != nil {
			return err
		}
	}
	for e, t := range next {
		if !t.sameColumns(e.Table) {
			if altered++; !together && altered > maxHeldTables {
				if err := f.commitColumns(ctx); err != nil {
					return err
				}
			}
			f.logf("following a change of the columns of %s", e)
			if err := f.begin(ctx); err != nil {
				return err
			}
			if err := f.target.alter(ctx, e.Table, t, false); err != nil {
				return asTableError(e, err)
			}
		}
		f.adopt(e, t)
	}
	return nil
}

func (f *follower) commitColumns(ctx context.Context) error {
	if err := f.target.recordIDs(ctx, f.entries); err != nil {
		return err
	}
	return f.target.commit(ctx)
}

func (f *follower) adopt(e *entry, t *table) {
	*e.Table = *t
	f.target.touched = append(f.target.touched, e)
}

// refresh compares tables with the catalog while the stream runs. It fails with errReplay if their columns have changed.
func (f *follower) refresh(ctx context.Context, entries ...*entry) error {
	if len(entries) == 0 || f.replaying {
		return nil
	}
	if _, err := f.awaitReceived(ctx); err != nil {
		return err
	}
	next, problems, _, err := f.redefine(ctx, entries)
	if err != nil {
		return err
	}
	if len(problems) > 0 {
		return errReplay
	}
	for e, t := range next {
		if !t.sameColumns(e.Table) {
			return errReplay
		}
		f.adopt(e, t)
		for _, r := range f.relations[e.OID] {
			f.addParts(r.followed)
		}
	}
	return nil
}

func (f *follower) refreshUnverified(ctx context.Context) error {
	defer clear(f.unverified)
	return f.refresh(ctx, slices.Collect(maps.Keys(f.unverified))...)
}

// checkPartitions marks the changed tables that have gained or lost a partition as unverified. No Relation message need
// announce that, and a transaction that moves rows into a table and attaches it would otherwise be applied only in
// part.
func (f *follower) checkPartitions(ctx context.Context) error {
	parents := fingerprints{}
	for _, t := range f.changed {
		for _, p := range t.Table.Parts {
			if p.Kind == "p" && !f.replaying {
				parents[p.OID] = t.Table.Fingerprints[p.OID]
			}
		}
	}
	changed, err := f.source.outdated(ctx, parents)
	for oid := range changed {
		for _, r := range f.relations[oid] {
			f.unverified[r.entry] = true
		}
	}
	return err
}

// onRelationMessage marks the tables that contain a relation as unverified. The message precedes the first tuple after
// any DDL.
func (f *follower) onRelationMessage(ctx context.Context, oid uint32) error {
	for _, r := range f.relations[oid] {
		f.unverified[r.entry] = true
	}
	if f.replaying || slices.ContainsFunc(f.relations[oid], func(r *relation) bool { return r.OID != oid || !r.Table.root().Inherited }) {
		return nil
	}
	// The relation may be a new partition.
	if _, err := f.awaitReceived(ctx); err != nil {
		return err
	}
	ancestors, err := pgsource.Values[uint32](ctx, f.source.Conn, "SELECT relid::oid FROM pg_partition_ancestors($1::oid)", oid)
	if err != nil {
		return err
	}
	return f.refresh(ctx, slices.DeleteFunc(slices.Clone(f.entries), func(e *entry) bool { return !slices.Contains(ancestors, e.OID) })...)
}

package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pglogrepl"

	"skein/cmd/skein/internal/pgsource"
)

// maxPartialAttempts bounds the partial copies of a table, during which the slot retains WAL. A full copy follows.
const maxPartialAttempts = 20

// retained records that a table is not following, but that the slot still has the WAL to bring its unchanged partitions
// up to date.
type retained struct {
	// Position is that of the table's rows. The mirror's slot is not confirmed beyond it.
	Position pglogrepl.LSN
	// Truncated has the partitions that the stream truncates later.
	Truncated []uint32 `json:",omitempty"`
}

// partialCopy replaces the rows of a table's stale partitions, which are those that the stream cannot bring up to date.
type partialCopy struct {
	// kept is the snapshot's definition with only the other parts.
	kept *table
	// deletions remove the rows that the stale partitions have in Skein.
	deletions []deletion
	// position is that of the snapshot.
	position pglogrepl.LSN
}

// path returns a partition and its ancestors below the table.
func (t *table) path(oid uint32) (parts []part) {
	for p := t.part(oid); p != nil && p.OID != t.OID; p = t.part(p.Parent) {
		parts = append(parts, *p)
	}
	return parts
}

// lacksBounds reports whether the definition is from before state format 3.
func (t *table) lacksBounds() bool {
	return slices.ContainsFunc(t.Parts, func(p part) bool { return p.OID != t.OID && p.Parent == 0 })
}

// only returns a copy of the definition with some of its parts.
func (t *table) only(kept map[uint32]bool) *table {
	other := *t
	other.Columns = slices.Clone(t.Columns)
	other.Parts = slices.DeleteFunc(slices.Clone(t.Parts), func(p part) bool { return !kept[p.OID] })
	return &other
}

// keptParts returns the parts that have been in the table since an old definition, and whose changes are all in the stream.
func (t *table) keptParts(old *table, rows *retained) map[uint32]bool {
	stale, inDefault := map[uint32]bool{}, false
	for _, was := range old.Parts {
		p := t.part(was.OID)
		if was.OID != old.OID && (t.partChanged(old, was) != "" || p.Parent != was.Parent || p.Storage != was.Storage || slices.Contains(rows.Truncated, was.OID)) {
			stale[was.OID] = true
			inDefault = inDefault || slices.ContainsFunc(old.path(was.OID), func(p part) bool { return p.Bound == "DEFAULT" })
		}
	}
	// The old definition can be ahead of the rows. Rows within the bounds of a newer partition then belong to a default
	// partition.
	unfit := func(p part) bool { return stale[p.OID] || inDefault && p.Since > rows.Position }
	kept := map[uint32]bool{}
	for _, was := range old.Parts {
		kept[was.OID] = !slices.ContainsFunc(old.path(was.OID), unfit)
	}
	return kept
}

// planPartialCopy completes a snapshot's definition for a copy of only the stale partitions. It returns nil if all are
// stale.
func (c *copier) planPartialCopy(ctx context.Context, e *entry, t *table, position pglogrepl.LSN) (*partialCopy, error) {
	old := e.Table
	if e.Retained == nil || old == nil || old.OID != t.OID || old.lacksBounds() || t.lacksBounds() || t.ViaRoot || t.mapsDifferently(old) {
		return nil, nil
	}
	kept := t.keptParts(old, e.Retained)
	plan := &partialCopy{kept: t.only(kept), position: position}
	if len(plan.kept.leaves()) == 0 {
		return nil, nil
	}
	err := plan.kept.reconcile(old.only(kept), e.Retained.Position, position)
	if err == nil {
		err = c.source.checkNewTypes(ctx, c.source.slot, plan.kept, old)
	}
	if err == nil {
		topmost := slices.DeleteFunc(slices.Clone(old.Parts), func(p part) bool { return kept[p.OID] || !kept[p.Parent] })
		plan.deletions, err = c.findStaleRows(ctx, c.source.on(c.snapshot.Conn), old, plan.kept, topmost)
	}
	if err != nil && (transient(err) || postponed(err) || lostSnapshot(err) != nil) {
		return nil, err
	} else if err != nil {
		c.logf("all partitions of %s need a new copy: %v", e, err)
		return nil, nil
	}
	parts := t.Parts
	for i, p := range parts {
		if kept[p.OID] {
			parts[i] = *plan.kept.part(p.OID)
		}
	}
	*t = *plan.kept // Both must share the Columns slice, because enum types are named later.
	t.Parts = parts
	return plan, nil
}

// installPartialCopy brings a table to the snapshot, and leaves the transaction open. It deletes the stale rows,
// applies the stream to the kept partitions, and then inserts the staged rows. In this order, a key that moved between
// partitions cannot conflict.
func (s *session) installPartialCopy(ctx context.Context, e *entry, staged *stagedCopy) error {
	t, plan := staged.table, staged.partial
	stream, err := s.streamFrom(ctx, e.Retained.Position)
	if err != nil {
		return err
	}
	defer stream.Close()
	if err := s.target.begin(ctx); err != nil {
		return err
	}
	for _, d := range plan.deletions {
		if err := d.run(ctx, s.target.target, e.Table); err != nil {
			return err
		}
	}
	if err := s.target.alter(ctx, e.Table, t, false); err != nil {
		return err
	}
	kept := *e
	kept.Table = plan.kept
	if err := s.replay(ctx, stream, &kept, e.Retained.Position, plan.position); err != nil {
		return err
	}
	err = s.target.exec(ctx, "INSERT INTO %s (%s) SELECT %[2]s FROM %s; DROP TABLE %[3]s", s.target.nameOf(t), columnList(t.Columns), quoted(staged.staging))
	if err != nil {
		return fmt.Errorf("installing the copy of %s: %w", t, err)
	}
	e.Table, e.State, e.AsOf, e.Retained = t, catchingUp, staged.asOf, &retained{Position: plan.position}
	s.warnOfColumns(e)
	return nil
}

// streamFrom returns a stream on a copy of the mirror's slot, which has the transactions from a position on.
func (s *session) streamFrom(ctx context.Context, position pglogrepl.LSN) (*pgsource.Stream, error) {
	stream, err := s.source.Replicate(ctx, s.source.slot)
	if err != nil {
		return nil, err
	}
	var found objects
	if err = stream.UseCopy(ctx); err == nil {
		found, err = s.source.objects(ctx)
	}
	if err == nil && found.confirmed > position {
		err = needsCopy("the slot has passed the position of its rows")
	}
	if err != nil {
		stream.Close()
		return nil, err
	}
	return stream, nil
}

// replay applies the transactions between from and end in the open transaction. e must have the table's definition as
// of end.
func (s *session) replay(ctx context.Context, stream *pgsource.Stream, e *entry, from, end pglogrepl.LSN) error {
	f := s.newFollower(stream, &state{position: from}, []*entry{e}, end)
	f.holdUntil, f.replaying = end, true
	err := f.start(ctx)
	for err == nil && f.partial() {
		if err = f.collect(ctx); err == nil && f.partial() {
			err = f.advance(ctx)
		}
	}
	if err == nil {
		_, err = f.awaitReceived(ctx)
	}
	if err == nil {
		err = f.flush(ctx)
	}
	if problems, ok := errors.AsType[tableErrors](err); ok {
		err = problems[e.ID]
	}
	// Generated values were read by name, from the present table.
	if slices.ContainsFunc(e.Table.Columns, func(c column) bool { return c.Generated != "" }) && (err == nil || !transient(err)) {
		if changed, failed := s.source.outdated(ctx, fingerprints{e.OID: e.Table.Fingerprints[e.OID]}); failed != nil || len(changed) > 0 {
			return cmp.Or(failed, errChanged)
		}
	}
	return err
}

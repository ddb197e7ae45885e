package storage

import (
	"math"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/rowid"
	"skein/sqlstate"
	"skein/storage/internal/chunks"
	"skein/storage/internal/command"
	"skein/storage/internal/manifest"
	"skein/storage/internal/patch"
	"skein/storage/internal/segment"
)

// This file connects patches to a tablet. Package patch states their invariants.

type (
	// PatchBuilder sorts the new values of updated rows by their segments. See [patch.Builder].
	PatchBuilder = patch.Builder
	// PatchPiece is the new values of some rows of one segment. See [patch.Piece].
	PatchPiece = patch.Piece
)

// BuildPatches pins the committed rows for an UPDATE of some columns of a version of the table.
// missing is ScanOptions.DefaultOf. The caller calls release when it is done with all pieces.
func (t *Tablet) BuildPatches(table *catalog.Table, changed []int, missing func(column int) *columnar.Vector) (b *PatchBuilder, release func(), err error) {
	if err := t.Err(); err != nil {
		return nil, nil, err
	}
	table = new(*table)
	table.SortKey, table.SortKeyVersion = t.Table().SortKey, t.Table().SortKeyVersion // They change without a new version.
	pin := &Snapshot{tablet: t, view: t.views.pin()}
	if b, err = patch.NewBuilder(t.store.format(), t.store.reader(table, pin.view), pin.view.manifest, changed, missing); err != nil {
		pin.Release()
		return nil, nil, err
	}
	// Another replica would need the bucket for the other columns. With cold_after, that may become true at any time.
	b.ShareFrom = pin.view.spans.moved
	if t.Table().ColdAfter != nil {
		b.ShareFrom = math.MaxUint64
	}
	return b, pin.Release, nil
}

// StagesPatch reports whether an encoded command has a part of a patch. However short it is, it may make
// the replica write a whole segment.
func StagesPatch(encoded []byte) bool { return command.StagesPatch(encoded) }

// applyPatch replaces a patch whose parts are all here by the segment that it stands for.
func (a *applier) applyPatch(s *stagedSegment) error {
	r := chunks.NewReader(chunkStore{a.t.store}, s.patch.Table(), a.local.space, a.local.instance, a.read)
	if sources := &s.patch.Sources; !sources.IsEmpty() && sources.Minimum() < a.replicated.spans.moved { // See spanState.
		s.stale = true
		return nil
	}
	var err error
	s.stale, err = anyDeleted(r, a.local.manifest, &s.patch.Sources)
	if s.stale || err != nil {
		return err
	}
	whole, err := s.patch.Apply(a.t.store.format(), r, a.local.manifest, s.id, s.meta)
	if err != nil {
		return err
	}
	meta := segment.MetaOf(whole)
	if meta.Shared == nil { // Apply has admitted only the size of the log entry, not of these bytes.
		if err := a.t.store.db.AdmitRows(int64(whole.Bytes())); err != nil {
			return err
		}
	}
	for _, p := range meta.Shared {
		a.local.holders.Add(p.PartID)
	}
	a.obsolete = append(a.obsolete, obsoleteSegmentOf(s.id, s.meta))
	s.id, s.meta, s.parts, s.received = a.replicated.counters.nextSegment, meta, uint32(meta.Parts), columnar.NewBitmap(meta.Parts)
	a.replicated.counters.nextSegment++
	for p, part := range whole.Parts() {
		if err := a.set(chunks.PartKey(s.id, p), part); err != nil {
			return err
		}
	}
	return nil
}

// checkSources verifies that the transaction deletes every source row of its patches, and that no two patches share a
// source.
func (t *transaction) checkSources(segments []*stagedSegment) *sqlstate.Error {
	var all rowid.Set
	var count uint64
	for _, s := range segments {
		if s.patch != nil {
			all.Or(&s.patch.Sources)
			count += s.patch.Sources.GetCardinality()
		}
	}
	if count > 0 && all.AndCardinality(&t.effect.rows) != count {
		return sqlstate.New(sqlstate.ProtocolViolation, "transaction %s updates rows twice, or without deleting their old versions", t.id)
	}
	return nil
}

// holes returns the rows of a staged segment that are deleted from the start. The caller must not change them.
func (s *stagedSegment) holes() manifest.Rows {
	if s.patch == nil {
		return nil
	}
	return s.patch.Holes
}

// samePatch reports whether a part belongs to the same patch as a staged segment, or both to none.
func (s *stagedSegment) samePatch(c command.Stage) bool {
	if s.patch == nil {
		return len(c.Patch) == 0
	}
	return slices.Equal(s.patch.Encoded, c.Patch)
}

// eachLivePart calls visit for each part that a sorted run, a claim or a committed, history or staged segment holds, once per holder.
// A staged segment also holds the parts that have yet to arrive.
func (st *tabletState) eachLivePart(visit func(holder uint64, p segment.PartID, stored bool)) {
	whole := func(id uint64, m *segment.Meta) {
		for p := range m.Parts {
			owner, part := m.Locate(id, p)
			visit(id, segment.PartID{Segment: owner, Part: part}, true)
		}
	}
	for _, s := range st.local.manifest {
		whole(s.ID, s.Meta)
	}
	for _, run := range manifest.Runs(st.local.manifest) {
		for p := range run.MapParts() {
			visit(run.ID, segment.PartID{Segment: run.ID, Part: p}, true)
		}
	}
	for _, h := range st.local.history.segments {
		whole(h.ID, h.Meta)
	}
	for _, c := range st.claimsWithItems() {
		for _, item := range c.items() {
			for p := range item.parts {
				visit(item.id, segment.PartID{Segment: item.id, Part: p}, true)
			}
		}
	}
	for _, tx := range st.replicated.txns {
		for _, s := range tx.segments {
			if s.complete() {
				whole(s.id, s.meta)
				continue
			}
			for p := range s.parts {
				visit(s.id, segment.PartID{Segment: s.id, Part: int(p)}, s.has(p))
			}
		}
	}
}

// countHolders sets the holders of a state whose metadata has been read.
func (st *tabletState) countHolders() {
	for _, run := range manifest.Runs(st.local.manifest) { // A run without an id map has an id too.
		st.local.lastSegment = max(st.local.lastSegment, run.ID&^localSegment)
	}
	held := map[segment.PartID]bool{}
	st.eachLivePart(func(_ uint64, p segment.PartID, _ bool) {
		if held[p] {
			st.local.holders.Add(p)
		}
		held[p] = true
		if p.Segment&localSegment != 0 { // A part may outlive the segment whose id it has.
			st.local.lastSegment = max(st.local.lastSegment, p.Segment&^localSegment)
		}
	})
}

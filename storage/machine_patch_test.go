package storage

import (
	"fmt"
	"slices"

	"pgregory.net/rapid"

	"skein/columnar"
	"skein/storage/internal/patch"
	"skein/storage/internal/vectortest"
)

// patch stages an UPDATE of one column as patches that either replica has built. The tablet may change
// between the building and the staging. The transaction commits, or stays open for the other steps.
func (mc *machine) patch(rt *rapid.T) {
	column := rapid.IntRange(1, len(mc.table.Columns)-1).Draw(rt, "column")
	b, release, err := rapid.SampledFrom([]*Tablet{mc.tab, mc.peer}).Draw(rt, "proposer").BuildPatches(mc.table, []int{column},
		func(int) *columnar.Vector { v, _ := modelDefaultOf(nil, 0); return v })
	if err != nil {
		rt.Fatal(err)
	}
	defer release()
	every, spared := rapid.IntRange(1, 5).Draw(rt, "every"), rapid.IntRange(0, 4).Draw(rt, "spared")
	var live []uint64
	for id, r := range mc.m.rows {
		if r.died == 0 && id%every != spared {
			live = append(live, uint64(id))
		}
	}
	if len(live) == 0 {
		return
	}
	live = live[rapid.IntRange(0, len(live)-1).Draw(rt, "first"):]
	live = live[:min(len(live), 150)]
	changed := func(id uint64) modelRow {
		r := mc.m.rows[id]
		if len(mc.table.Columns) == 2 || r.column != mc.table.Columns[2].ID {
			r.column = 0
		}
		if r.died = 0; column == 1 {
			r.value = (r.value + 3) % 10
		} else {
			r.column, r.extra = mc.table.Columns[2].ID, int64(id)
		}
		return r
	}
	var pieces []*PatchPiece
	for _, id := range slices.Backward(live) {
		r := changed(id)
		full, err := b.Add([]uint64{id}, []*columnar.Vector{vectortest.Ints([]int64{1: r.value, 2: r.extra}[column])})
		if err != nil {
			rt.Fatal(err)
		}
		pieces = append(pieces, full...)
	}
	// The rows of sorted runs become no patch, and are only deleted here.
	pieces = slices.DeleteFunc(append(pieces, b.Shrink(0)...), func(p *PatchPiece) bool { return !p.Encodable() })

	if rapid.IntRange(0, 4).Draw(rt, "conflict") == 0 {
		mc.update(rt)
	}
	if rapid.Bool().Draw(rt, "compact") {
		mc.pinned = append(mc.pinned, pinned{}) // for the builder
		mc.compact(rt)
		mc.pinned = mc.pinned[:len(mc.pinned)-1]
	}
	mc.nextID++
	id := fmt.Sprint("t", mc.nextID)
	tx := mc.open(id)
	for seq, piece := range pieces {
		columns, description, err := piece.Encode()
		if err != nil {
			rt.Fatal(err)
		}
		p, err := patch.Decode(description)
		if err != nil {
			rt.Fatal(err)
		}
		seg, sources := modelSegment{}, p.Sources.ToArray()
		for row := range columns.Rows() {
			if p.Holes.Has(row) {
				seg.rows = append(seg.rows, modelRow{hole: true})
				continue
			}
			tx.stale = tx.stale || mc.m.rows[sources[0]].died != 0 || sources[0] < mc.tab.views.current().spans.moved
			seg.rows, sources = append(seg.rows, changed(sources[0])), sources[1:]
		}
		tx.segments = append(tx.segments, seg)
		c := Stage{Txn: id, Seq: uint32(seq), Parts: 1, Data: columns.Parts()[0], Patch: description}
		for range rapid.IntRange(1, 2).Draw(rt, "repeat") {
			mc.expect(rt, c, Result{Outcome: Staged})
		}
		for _, tab := range []*Tablet{mc.tab, mc.peer} {
			if s := tab.state.replicated.txns[id].segments[uint32(seq)]; s.meta.Shared != nil {
				mc.shared++
			} else if !s.stale {
				mc.rebuilt++
			}
		}
	}
	tx.lists = [][]uint64{live}
	mc.expect(rt, asSet(StageDelete{Txn: id, Rows: live}), Result{Outcome: Staged})
	if rapid.IntRange(0, 2).Draw(rt, "commit") > 0 {
		c := Commit{Txn: id, Timestamp: mc.tick(rt), Segments: uint32(len(pieces)), Deletes: 1}
		mc.decideAndLand(rt, id, tx, c, c.Timestamp)
	}
}

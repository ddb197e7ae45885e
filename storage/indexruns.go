package storage

import (
	"errors"
	"slices"

	"skein/internal/base/threshold"
	"skein/internal/types/rowid"
	"skein/storage/internal/hashindex"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/manifest"
)

// This file decides which runs a step of the indexer builds and merges.

// build makes one run, if enough rows need one. It returns how many of them are left after that run.
func (s *indexStep) build(key hashindex.Key) (left int, _ error) {
	wanted := s.unindexed(key)
	for _, i := range wanted {
		left += s.segments[i].LiveRows()
	}
	if left < threshold.HashRunRows.Int() {
		return 0, nil
	}
	if s.segments[wanted[0]].Member != nil {
		return s.buildSorted(key, wanted, left)
	}
	var b hashrun.Builder
	for ; len(wanted) > 0 && b.Rows() < stepRows() && s.segments[wanted[0]].Member == nil; wanted = wanted[1:] {
		seg := s.segments[wanted[0]]
		hashOf, err := s.hashesOf(key, seg)
		if err != nil {
			return 0, err
		}
		if left -= seg.LiveRows(); hashOf == nil {
			s.uncomputable[[2]uint64{key.ID, seg.ID}] = true
		} else {
			b.Add(s.runs[key.ID], s.segments, wanted[0], hashOf)
		}
	}
	return s.addRun(key, &b, left)
}

// sortedStepFactor is how many times stepRows one step indexes in a sorted run, because it reads the keys of all members.
const sortedStepFactor = 4

// buildSorted is build if the first wanted segment is a member of a sorted run.
func (s *indexStep) buildSorted(key hashindex.Key, wanted []int, left int) (_ int, err error) {
	from, to := manifest.Group(s.segments, wanted[0])
	part := hashrun.NewSortedPart(s.runs[key.ID], s.segments, from, sortedStepFactor*stepRows())
	var ids []int64
	for _, seg := range s.segments[from:to] {
		if !part.Needs(seg.Member) {
			continue
		}
		var hashOf hashindex.HashFunc
		if key.ID == hashrun.PrimaryKey || s.mayRead(key, seg) {
			if hashOf, err = s.hashesOf(key, seg); err != nil {
				return 0, err
			}
		}
		if hashOf == nil { // No range of ids can be covered without this member.
			for _, member := range s.segments[from:to] {
				s.uncomputable[[2]uint64{key.ID, member.ID}] = true
			}
			return 0, nil
		}
		if ids, err = seg.ReadIDs(s.reader, ids[:0], 0, seg.Meta.Rows); err != nil {
			return 0, err
		}
		part.AddMember(ids, hashOf)
	}
	for ; part.Last && len(wanted) > 0 && wanted[0] < to; wanted = wanted[1:] {
		left -= s.segments[wanted[0]].LiveRows()
	}
	return s.addRun(key, &part.Builder, left)
}

// addRun writes the run of a builder, and returns the result of build.
func (s *indexStep) addRun(key hashindex.Key, b *hashrun.Builder, left int) (int, error) {
	if b.Empty() {
		return 0, nil
	}
	run, err := b.Write(s.newID(), s.write)
	if err != nil {
		return 0, err
	}
	s.change(key.ID, run, nil)
	return left, nil
}

// mayRead reports whether a step can compute the keys of a unique index in a segment. A commit may wait for the step, so the
// step must not wait for the bucket. A segment that has cooled before the index was created gets pages of its own instead.
func (s *indexStep) mayRead(key hashindex.Key, seg *manifest.Entry) bool {
	return key.Readable(s.table, seg.Meta) && !key.IsCold(s.table, seg.Meta)
}

func (s *indexStep) hashesOf(key hashindex.Key, seg *manifest.Entry) (hashindex.HashFunc, error) {
	if hashes := s.hashes[seg.ID]; hashes != nil && key.ID == hashrun.PrimaryKey {
		return func(row int) (uint64, bool) { return hashes[row], true }, nil
	}
	return key.Hashes(s.reader, seg, s.t.store.log, func() {})
}

// unindexed returns the positions of the segments that should be in a run of a key, and are not.
func (s *indexStep) unindexed(key hashindex.Key) []int {
	if key.ID != hashrun.PrimaryKey {
		return s.uncovered(key, func(seg *manifest.Entry) bool {
			return s.mayRead(key, seg) && !s.uncomputable[[2]uint64{key.ID, seg.ID}]
		})
	}
	// The overlaps of old segments seldom change, and a table with ascending keys would pay for them in every step.
	const newSegments, stepsPerReview = 32, 64
	s.orderedSteps++
	if s.orderedSteps > stepsPerReview {
		s.ordered, s.orderedSteps = 0, 0
	}
	tree := s.view.keys
	for _, seg := range s.prechecks.entries() {
		tree = tree.Add(seg)
	}
	wanted := s.uncovered(key, func(seg *manifest.Entry) bool {
		mayHaveChanged := seg.LastRow() >= s.ordered || seg.Member != nil // Sorting scatters the keys of old rows.
		return mayHaveChanged && s.searchedOften(seg) && s.scattered(tree, seg)
	})
	s.ordered = 0
	if len(s.view.manifest) > newSegments {
		s.ordered = s.segments[slices.Min(append(wanted, len(s.view.manifest)-newSegments))].FirstRow
	}
	return wanted
}

// uncovered returns the positions of the live segments that need a run of a key, and have none.
func (s *indexStep) uncovered(key hashindex.Key, needsRun func(*manifest.Entry) bool) (wanted []int) {
	for from, to := range s.runs[key.ID].Uncovered(s.segments) {
		for i := from; i < to; i++ {
			if s.segments[i].LiveRows() > 0 && needsRun(s.segments[i]) {
				wanted = append(wanted, i)
			}
		}
	}
	return wanted
}

// searchedOften reports whether a segment is committed, or is part of a load whose keys are mostly distinct.
func (s *indexStep) searchedOften(seg *manifest.Entry) bool {
	if seg.FirstRow < rowid.Uncommitted {
		return true
	}
	check := s.prechecks.of(seg.ID)
	return check != nil && 2*check.superseded.Count() < seg.Meta.Rows
}

// searchedOverlaps is how many segments with overlapping key ranges are searched as fast as runs.
const searchedOverlaps = 4

// scattered reports whether a segment's key range overlaps those of many others that are not much smaller. With ascending
// keys none does, and the ranges alone lead to a row.
func (s *indexStep) scattered(tree *manifest.KeyTree, seg *manifest.Entry) bool {
	overlaps := 0
	return !tree.Overlapping(seg.Meta.Key.Min, seg.Meta.Key.Max, func(first uint64) bool {
		if 2*manifest.Find(s.segments, first).LiveRows() >= seg.LiveRows() {
			overlaps++
		}
		return overlaps <= searchedOverlaps
	})
}

// merge drops the useless runs of a key, and advances one merge.
func (s *indexStep) merge(key uint64) error {
	merges := s.merges[key]
	defer func() {
		s.merges[key] = merges
		if len(merges) == 0 {
			delete(s.merges, key)
		}
	}()
	inputs, useless := s.runs[key].Pick(s.segments, func(r *hashrun.Run) bool {
		return slices.ContainsFunc(merges, func(m *hashrun.Merge) bool { return r.Among(m.Inputs) })
	})
	for _, run := range useless {
		if err := run.Damage(); err != nil {
			s.ordered = 0
			s.t.store.log.Warn("a part of a key index is damaged, and is built again", "tablet", uint64(s.t.id), "error", err)
		}
		s.change(key, nil, []*hashrun.Run{run})
	}
	if inputs != nil {
		m, err := hashrun.NewMerge(s.reader, s.newID(), inputs, s.segments, s.indexWork.write)
		if err != nil {
			return err
		}
		if s.db.CheckSpace(2*m.Bytes()) == nil { // Otherwise the runs stay as they are, and the space is left to rows.
			merges = append(merges, m)
		}
	}
	if len(merges) == 0 {
		return nil
	}
	m := merges[len(merges)-1]
	run, err := m.Step(s.reader, mergedPerRow*stepRows())
	if run != nil || err != nil {
		merges = slices.Delete(merges, len(merges)-1, len(merges))
	}
	if run != nil && err == nil {
		s.change(key, run, m.Inputs)
	}
	if errors.Is(err, hashrun.ErrDamaged) {
		s.change(key, nil, nil) // The next step drops that input.
		return nil
	}
	return err
}

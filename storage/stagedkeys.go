package storage

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"

	"skein/internal/types/rowid"
	"skein/storage/internal/chunks"
	"skein/storage/internal/command"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// The methods in this file search the primary keys that a transaction has staged, whether it is prepared or not. A worker
// compares them with the locks of other transactions. A transaction that is unknown or has ended has no keys.

// FindStagedKeys returns those of some encoded primary keys that a transaction has staged.
func (t *Tablet) FindStagedKeys(txn string, keys [][]byte) (found [][]byte, _ error) {
	s := t.pinStaged(txn)
	defer t.unpin(s.view)
	err := s.find(keys, func(i int) { found = append(found, keys[i]) })
	return found, err
}

// StagedKeys passes the primary keys of each segment of a transaction to visit, until that returns false.
func (t *Tablet) StagedKeys(txn string, visit func(keys [][]byte) (more bool, _ error)) error {
	s := t.pinStaged(txn)
	defer t.unpin(s.view)
	for _, entry := range s.entries {
		sorted, err := s.reader.SortedKeys(entry.ID, entry.Meta)
		if err != nil {
			return err
		}
		keys := make([][]byte, 0, entry.Meta.Rows)
		for i := range entry.Meta.Rows {
			if key, row := sorted.At(i); entry.Visible(row, math.MaxUint64) {
				keys = append(keys, key)
			}
		}
		if more, err := visit(keys); !more || err != nil {
			return err
		}
	}
	return nil
}

// ReplacedAmong returns those of some committed rows that a transaction would replace if it committed now, because it has
// staged their keys with OnConflictReplace.
func (t *Tablet) ReplacedAmong(txn string, rows *rowid.Set) (*rowid.Set, error) {
	s, replaced := t.pinStaged(txn), new(rowid.Set)
	defer t.unpin(s.view)
	if !s.replaces {
		return replaced, nil
	}
	for ids := range rowid.Chunks(rows, segment.MaxRows) {
		live, keys, err := s.committedKeys(ids)
		if err == nil {
			err = s.find(keys, func(i int) { replaced.Add(live[i]) })
		}
		if err != nil {
			return nil, err
		}
	}
	return replaced, nil
}

// pinnedStage has the complete segments of an unfinished transaction. They stay readable until the view is unpinned.
type pinnedStage struct {
	view     *view
	reader   *chunks.Reader
	entries  []*manifest.Entry // ascending by id
	replaces bool              // their mode is OnConflictReplace
}

func (t *Tablet) pinStaged(txn string) *pinnedStage {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	v := t.views.pin()
	s := &pinnedStage{view: v, reader: t.store.reader(t.Table(), v)}
	tx := t.state.replicated.txns[txn]
	if tx == nil || t.Err() != nil || t.state.local.instance != v.instance {
		return s
	}
	for _, staged := range tx.segments {
		if staged.complete() && !staged.stale && staged.meta.Key != nil {
			entry := stagedEntry(staged.id, staged.meta)
			if holes := staged.holes(); len(holes) > 0 {
				entry.Deletes, _ = entry.Deletes.WithAll(staged.meta.Rows, holes, minTimestamp)
			}
			s.entries = append(s.entries, entry)
			s.replaces = s.replaces || staged.mode == command.OnConflictReplace
		}
	}
	slices.SortFunc(s.entries, func(a, b *manifest.Entry) int { return cmp.Compare(a.ID, b.ID) })
	return s
}

// find calls found once with the index of each key that a staged row has.
func (s *pinnedStage) find(keys [][]byte, found func(i int)) error {
	if len(s.entries) == 0 {
		return nil
	}
	order := make([]int, len(keys))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return bytes.Compare(keys[a], keys[b]) })
	scope := stagedScope(s.reader, s.entries, s.view.runs[hashrun.PrimaryKey])
	scope.Unique = true
	for part := range slices.Chunk(order, hashrun.MaxProbes) {
		probes := make([]segment.KeyProbe, len(part))
		for i, at := range part {
			probes[i] = segment.KeyProbe{Key: keys[at], Hash: xxhash.Sum64(keys[at])}
		}
		err := scope.Find(probes, func(probe int, _ *manifest.Entry, _ int, _ uint64) bool {
			found(part[probe])
			return true
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// committedKeys returns those of some row ids that are not deleted, and their keys.
func (s *pinnedStage) committedKeys(ids []uint64) (live []uint64, keys [][]byte, _ error) {
	places, err := manifest.Places(s.reader, s.view.manifest, ids)
	if err != nil {
		return nil, nil, err
	}
	bySegment := map[*manifest.Entry][]int{}
	for i, p := range places {
		if p.Segment >= 0 && s.view.manifest[p.Segment].Visible(int(p.Row), math.MaxUint64) {
			entry := s.view.manifest[p.Segment]
			bySegment[entry] = append(bySegment[entry], i)
		}
	}
	for entry, wanted := range bySegment {
		sorted, err := s.reader.SortedKeys(entry.ID, entry.Meta)
		if err != nil {
			return nil, nil, err
		}
		for _, i := range wanted { // A copy lets the segment's other keys be freed.
			live, keys = append(live, ids[i]), append(keys, bytes.Clone(sorted.OfRow(int(places[i].Row))))
		}
	}
	return live, keys, nil
}

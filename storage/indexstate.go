package storage

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/dgraph-io/badger/v4"

	"skein/internal/base/threshold"
	"skein/storage/internal/chunks"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// indexState is the part of a localState that speeds up searches for keys. It changes no result.
type indexState struct {
	runs      hashrun.Directory // the key index, whose runs are not the sorted runs of a sort key
	prechecks prechecks
	// moves has the commits of staged segments while recordsMoves is set. The runs that the indexer is writing meanwhile
	// still have the old row ids.
	moves        []hashrun.Move
	recordsMoves bool
	changedRows  int // since the indexer was last woken
}

func runDirectoryKey() []byte { return chunks.PartKey(hashrun.DirectoryID, 0) }

// loadRuns reads the directory. After an error the state has no runs, and is valid.
func (ls *localState) loadRuns(txn *badger.Txn) error {
	err := kv.Read(txn, ls.space.Key(runDirectoryKey()), func(value []byte) (err error) {
		ls.runs, err = hashrun.DecodeDirectory(value)
		return err
	})
	if errors.Is(err, badger.ErrKeyNotFound) {
		return nil
	}
	return err
}

// holdsRun reports whether a key is a part of the state's runs or of their directory.
func (ls *localState) holdsRun(key []byte) bool {
	if len(ls.runs) == 0 || !hashrun.OwnsKey(key) {
		return false
	}
	id := binary.BigEndian.Uint64(key[1:])
	return id == hashrun.DirectoryID || slices.Contains(ls.runs.IDs(), id)
}

func (w *localWriter) saveRuns(runs hashrun.Directory) error {
	w.local.runs = runs
	if len(runs) == 0 {
		return w.delete(runDirectoryKey())
	}
	return w.set(runDirectoryKey(), runs.Encode())
}

// indexCommit gives the runs of staged segments the row ids that those are about to get.
func (a *applier) indexCommit(segments []*stagedSegment) error {
	a.local.changedRows += stagedRows(segments)
	if len(a.local.runs) == 0 && !a.local.recordsMoves {
		return nil
	}
	var moves []hashrun.Move
	next := a.replicated.counters.nextRow
	for _, s := range segments {
		if s.saved { // The indexer cannot have seen an inline segment.
			moves = append(moves, hashrun.Move{From: idsOf(stagedEntry(s.id, s.meta)), To: next})
		}
		next += uint64(s.meta.Rows)
	}
	if len(moves) == 0 {
		return nil
	}
	if a.local.recordsMoves {
		a.local.moves = append(a.local.moves, moves...)
	}
	if runs, changed := a.local.runs.Renumbered(moves); changed {
		return a.saveRuns(runs)
	}
	return nil
}

// wakeIndexer wakes the indexer if enough rows have come or gone for it to have work.
func (w *localWriter) wakeIndexer() {
	for _, s := range w.obsolete {
		if s.meta != nil {
			w.local.changedRows += s.meta.Rows
		}
	}
	if 4*w.local.changedRows >= threshold.HashRunRows.Int() {
		w.local.changedRows = 0
		w.t.indexer.wake()
	}
}

// stagedEntry describes a staged segment with the row ids that it has until its commit.
func stagedEntry(id uint64, meta *segment.Meta) *manifest.Entry {
	return manifest.NewEntry(id, meta, firstUncommitted(id), []manifest.CommitRun{{TS: minTimestamp}})
}

func idsOf(s *manifest.Entry) hashrun.Range {
	return hashrun.Range{First: s.FirstRow, End: s.LastRow() + 1}
}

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

// indexState is the part of a tabletState that speeds up searches for keys. It is local, and changes no result.
type indexState struct {
	runs      hashrun.Directory
	prechecks prechecks
	// moves has the commits of staged segments while recordsMoves is set. The runs that the indexer is writing meanwhile
	// still have the old row ids.
	moves        []hashrun.Move
	recordsMoves bool
	changedRows  int // since the indexer was last woken
}

func runDirectoryKey() []byte { return chunks.PartKey(hashrun.DirectoryID, 0) }

// loadRuns reads the directory. After an error the state has no runs, and is valid.
func (st *tabletState) loadRuns(txn *badger.Txn) error {
	err := kv.Read(txn, st.space.Key(runDirectoryKey()), func(value []byte) (err error) {
		st.runs, err = hashrun.DecodeDirectory(value)
		return err
	})
	if errors.Is(err, badger.ErrKeyNotFound) {
		return nil
	}
	return err
}

// holdsRun reports whether a key is a part of the state's runs or of their directory.
func (st *tabletState) holdsRun(key []byte) bool {
	if len(st.runs) == 0 || !hashrun.OwnsKey(key) {
		return false
	}
	id := binary.BigEndian.Uint64(key[1:])
	return id == hashrun.DirectoryID || slices.Contains(st.runs.IDs(), id)
}

func (a *applier) saveRuns(runs hashrun.Directory) error {
	a.st.runs = runs
	if len(runs) == 0 {
		return a.delete(runDirectoryKey())
	}
	return a.set(runDirectoryKey(), runs.Encode())
}

// indexCommit gives the runs of staged segments the row ids that those are about to get.
func (a *applier) indexCommit(segments []*stagedSegment) error {
	st := a.st
	st.changedRows += stagedRows(segments)
	if len(st.runs) == 0 && !st.recordsMoves {
		return nil
	}
	var moves []hashrun.Move
	next := st.counters.nextRow
	for _, s := range segments {
		if s.saved { // The indexer cannot have seen an inline segment.
			moves = append(moves, hashrun.Move{From: idsOf(stagedEntry(s.id, s.meta)), To: next})
		}
		next += uint64(s.meta.Rows)
	}
	if len(moves) == 0 {
		return nil
	}
	if st.recordsMoves {
		st.moves = append(st.moves, moves...)
	}
	if runs, changed := st.runs.Renumbered(moves); changed {
		return a.saveRuns(runs)
	}
	return nil
}

// wakeIndexer wakes the indexer if enough rows have come or gone for it to have work.
func (a *applier) wakeIndexer() {
	for _, s := range a.obsolete {
		if s.meta != nil {
			a.st.changedRows += s.meta.Rows
		}
	}
	if 4*a.st.changedRows >= threshold.HashRunRows.Int() {
		a.st.changedRows = 0
		a.t.indexer.wake()
	}
}

// stagedEntry describes a staged segment with the row ids that it has until its commit.
func stagedEntry(id uint64, meta *segment.Meta) *manifest.Entry {
	return manifest.NewEntry(id, meta, firstUncommitted(id), []manifest.CommitRun{{TS: minTimestamp}})
}

func idsOf(s *manifest.Entry) hashrun.Range {
	return hashrun.Range{First: s.FirstRow, End: s.LastRow() + 1}
}

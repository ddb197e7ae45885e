package storage

import (
	"encoding/binary"
	"fmt"

	"github.com/dgraph-io/badger/v4"

	"skein/catalog"
	"skein/internal/base/wire"
	"skein/storage/internal/disk"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/patch"
)

// localState is the side of a tabletState that may differ between replicas at the same log index: how this replica has
// arranged its rows, how much history it keeps, and its indexes.
//
//   - Compaction and the indexer change it at any time, through Tablet.switchSegments or briefly under applyMu. Apply
//     changes it too, because a commit adds and deletes rows.
//   - The result of a command, and its effect on replicatedState, may depend only on the live rows of the manifest. Apply
//     may use the rest to find those rows faster, or to store them more cheaply.
//   - The manifest, the installed claims, the history, the horizon, hasHistory and the key index are stored. The other fields are
//     set when the state is loaded, or start empty.
//   - A Raft snapshot carries what is stored, except the key index and other records that the receiver can build again (see
//     rebuildable). The receiver thus takes over the sender's segments. It keeps its own horizon if that is higher.
type localState struct {
	space    *kv.Space // has the records of both sides
	instance uint64    // distinguishes this state from the one before a Raft snapshot, and its keys in the cache

	// manifest lists the committed segments by ascending Key. Published elements are never changed.
	//
	// Its content is replicated, and its layout is local. All replicas have the same live rows, with the same row ids and
	// values, and only Apply changes that set. They differ in which segment has a row and at which position, in whether a
	// deleted row or a dropped column is still stored, and in the commit timestamps below the horizon. A command must
	// therefore name rows by id or key, and treat a row that is missing like one that is marked as deleted.
	manifest []*manifest.Entry
	keys     *manifest.KeyTree // finds the manifest's segments by their ranges of primary keys

	// installed has the claims that the log has installed, and whose items the manifest has yet to take over, in log order.
	// Published elements are never changed.
	installed []*claim

	history    history
	hasHistory bool   // history segments were written, which raises the format version of the counters' record
	horizon    uint64 // the oldest readable timestamp; an Adopt raises it too

	lastSegment uint64         // the last id that compaction gave to a segment, without the flag localSegment
	holders     *patch.Holders // counts the segments that share each stored part
	indexState
}

func (ls *localState) loadHorizon(_, value []byte) error {
	r := wire.NewReader(value)
	ls.horizon = r.BigEndian64()
	return r.Done()
}

func (ls *localState) loadManifest(key, value []byte) error {
	if len(key) != 9 {
		return fmt.Errorf("manifest key of %d bytes", len(key))
	}
	seg, err := manifest.DecodeEntry(binary.BigEndian.Uint64(key[1:]), value)
	if err != nil {
		return err
	}
	ls.manifest = append(ls.manifest, seg)
	return nil
}

// loadDeletes reads the tombstones of the manifest's segments, whose metadata must be loaded. It ignores those of
// obsolete segments.
func (ls *localState) loadDeletes(txn *badger.Txn) error {
	pages := make(map[uint64]manifest.DeletePages)
	err := ls.space.Scan(txn, []byte{keyDeletes}, func(key, value []byte) error {
		if len(key) != 9 && len(key) != 11 {
			return fmt.Errorf("key of delete marks of %d bytes", len(key))
		}
		id := binary.BigEndian.Uint64(key[1:])
		if pages[id] == nil {
			pages[id] = make(manifest.DeletePages)
		}
		return manifest.ReadDeletePages(value, pages[id])
	})
	if err != nil {
		return damagedRecords(ls.space, "the delete marks", err)
	}
	for _, s := range ls.manifest {
		s.Deletes, err = manifest.AssembleDeleteBitmap(s.Meta.Rows, pages[s.ID])
		if err != nil {
			return disk.Corrupted(catalog.TabletID(ls.space.ID()), s.ID, "the set of delete marks", err)
		}
	}
	return nil
}

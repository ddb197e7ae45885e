package locktable

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/internal/proto/lockmode"
)

// Request names rows and keys of one tablet.
type Request struct {
	Owner  string // a transaction id
	Tablet catalog.TabletID
	Rows   roaring64.Bitmap
	Mode   lockmode.Mode // of Rows
	// Keys are locked in mode KeyExclusive, and SharedKeys in mode KeyShare.
	Keys, SharedKeys [][]byte
	KeySet           *KeySet // may be nil
	// Savepoint is the number under which Rollback releases the new locks. With 0 they last until Release.
	Savepoint uint64
	// A Transient request waits for conflicting locks, but acquires none.
	Transient bool
	// Open says that the owner is an open transaction, and not a write that is committing.
	Open bool
	// Writers says that a Transient request is for the table's Exclusive lock. It waits for the
	// owners that have joined the tablet, and with Preempt only for the protected ones.
	Writers, Preempt bool
	// StagedBy makes a Transient request wait until the staged rows of the named owner stop counting as locks.
	StagedBy string
}

func (r *Request) isEmpty() bool {
	return r.Rows.IsEmpty() && len(r.Keys)+len(r.SharedKeys) == 0 && r.KeySet == nil
}

// rowLocks has the rows that one owner holds in each mode.
type rowLocks [lockmode.RowModes]roaring64.Bitmap

// block reports whether the rows conflict with those of another owner's request.
func (l *rowLocks) block(r *Request) bool {
	for held := range lockmode.RowModes {
		if r.Mode.Conflicts(held.Set()) && l[held].Intersects(&r.Rows) {
			return true
		}
	}
	return false
}

func (l *rowLocks) isEmpty() bool {
	return l[lockmode.Change].IsEmpty() && l[lockmode.Update].IsEmpty() && l[lockmode.Share].IsEmpty()
}

func (l *rowLocks) count() uint64 {
	return l[lockmode.Change].GetCardinality() + l[lockmode.Update].GetCardinality() + l[lockmode.Share].GetCardinality()
}

// KeySet is a compact set of keys, each of which is Prefix followed by a big-endian hash. It takes 8 bytes per key.
type KeySet struct {
	Prefix []byte
	Hashes []uint64 // ascending
	All    bool     // the set contains every hash
	Mode   lockmode.Mode
}

func (s *KeySet) has(key []byte) bool {
	if len(key) != len(s.Prefix)+8 || !bytes.HasPrefix(key, s.Prefix) {
		return false
	}
	_, found := slices.BinarySearch(s.Hashes, binary.BigEndian.Uint64(key[len(s.Prefix):]))
	return found || s.All
}

func (s *KeySet) intersects(other *KeySet) bool {
	if !bytes.Equal(s.Prefix, other.Prefix) {
		return false
	}
	if s.All || other.All {
		return true
	}
	for a, b := s.Hashes, other.Hashes; len(a) > 0 && len(b) > 0; {
		switch {
		case a[0] < b[0]:
			a = a[1:]
		case a[0] > b[0]:
			b = b[1:]
		default:
			return true
		}
	}
	return false
}

// blocks reports whether the set conflicts with the keys of another owner's request.
func (s *KeySet) blocks(r *Request) bool {
	held := s.Mode.Set()
	return lockmode.KeyExclusive.Conflicts(held) && slices.ContainsFunc(r.Keys, s.has) ||
		lockmode.KeyShare.Conflicts(held) && slices.ContainsFunc(r.SharedKeys, s.has) ||
		r.KeySet != nil && r.KeySet.Mode.Conflicts(held) && s.intersects(r.KeySet)
}

func (s *KeySet) equal(other *KeySet) bool {
	return s.Mode == other.Mode && s.All == other.All && bytes.Equal(s.Prefix, other.Prefix) && slices.Equal(s.Hashes, other.Hashes)
}

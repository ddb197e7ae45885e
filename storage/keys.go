package storage

import (
	"encoding/binary"
	"fmt"

	"skein/internal/base/wire"
	"skein/storage/internal/hashindex"
	"skein/storage/internal/kv"
	"skein/storage/internal/segment"
)

// Keys of a tablet's space, after the epoch:
//
//	'a'                    applied index and counters
//	'b'                    the bounds that confine the rows
//	'c' txn                a commit record
//	'f' number             a finished transaction and its result, by log order
//	'g'                    the greatest stamp of an evicted outcome
//	'h'                    the horizon: the oldest readable timestamp (local)
//	'i' segment key page   a page of a segment's hash index (local)
//	'j'                    the cuts and the open claim; see spanState
//	'k'                    the marks of backups
//	'l' id                 a cold span, by its first row id
//	'm' key                a committed segment, by manifest.Entry.Key
//	'n' id                 a sorted run (local)
//	'd' segment [page]     rows deleted from a segment: all, or of one page
//	'o' segment            a history segment (local)
//	'r' segment            the ids and times of its rows (local)
//	'p' segment part       the bytes of a segment or a patch, which later segments may share; or of a run or an id map (local)
//	'q' number             an installed claim to which the replica has yet to switch (local)
//	's' segment            a copy of a segment's summary (local)
//	'u'                    the union of the segments' sketches (local)
//	'w' txn 0 number       what a prepared transaction's keys decided
//	'x' txn                a prepared transaction
//	'y' txn 0 seq          a staged segment
//	'z' txn 0 seq          a staged list of rows to delete
//
// Numbers are big endian, so keys sort by them.
const (
	keyCommitRecord = 'c'
	keyApplied      = 'a'
	keyConfinement  = 'b'
	keyDeletes      = 'd'
	keyFinished     = 'f'
	keyEvictedStamp = 'g'
	keyHorizon      = 'h'
	keyIndexPage    = hashindex.PageTag
	keySpans        = 'j'
	keyColdSpan     = 'l'
	keyInstalled    = 'q'
	keyBackupMarks  = 'k'
	keyManifest     = 'm'
	keySortedRun    = 'n'
	keyHistory      = 'o'
	keyHistoryRows  = 'r'
	keyPart         = kv.PartTag
	keySummary      = 's'
	keySketches     = 'u'
	keyEffect       = 'w'
	keyPrepared     = 'x'
	keyStaged       = 'y'
	keyStagedDelete = 'z'

	// localSegment marks the ids of segments that compaction made; all others
	// are numbered by the log.
	localSegment = 1 << 63
)

// segmentKeys are the kinds of keys that become orphans when their segment no longer exists.
var segmentKeys = []byte{keyPart, keyDeletes, keyHistoryRows, keySummary, keyIndexPage}

// rebuildable reports whether a replica can compute a key's value from its segments.
func rebuildable(key []byte) bool {
	return key[0] == keyIndexPage || key[0] == keySummary || key[0] == keySketches
}

func summaryKey(segment uint64) []byte {
	return append([]byte{keySummary}, wire.BigEndian64(segment)...)
}

func manifestKey(key uint64) []byte {
	return append([]byte{keyManifest}, wire.BigEndian64(key)...)
}

func coldSpanKey(first uint64) []byte { return append([]byte{keyColdSpan}, wire.BigEndian64(first)...) }

func installedKey(claim uint64) []byte {
	return append([]byte{keyInstalled}, wire.BigEndian64(claim)...)
}

func sortedRunKey(id uint64) []byte { return append([]byte{keySortedRun}, wire.BigEndian64(id)...) }

func historyKey(segment uint64) []byte {
	return append([]byte{keyHistory}, wire.BigEndian64(segment)...)
}

func historyRowsKey(segment uint64) []byte {
	return append([]byte{keyHistoryRows}, wire.BigEndian64(segment)...)
}

func stagedKey(txn string, seq uint32) []byte {
	k := append([]byte{keyStaged}, txn...)
	return binary.BigEndian.AppendUint32(append(k, 0), seq)
}

func stagedDeleteKey(txn string, seq uint32) []byte {
	k := append([]byte{keyStagedDelete}, txn...)
	return binary.BigEndian.AppendUint32(append(k, 0), seq)
}

func effectKey(txn string, number uint32) []byte {
	k := append([]byte{keyEffect}, txn...)
	return binary.BigEndian.AppendUint32(append(k, 0), number)
}

// txnAndNumber parses the key of a 'w', 'y' or 'z' record.
func txnAndNumber(key []byte) (txn string, number uint32, err error) {
	if len(key) < 6 {
		return "", 0, fmt.Errorf("key of %d bytes with a transaction and a number", len(key))
	}
	return string(key[1 : len(key)-5]), binary.BigEndian.Uint32(key[len(key)-4:]), nil
}

func deletesKey(segment uint64) []byte {
	return append([]byte{keyDeletes}, wire.BigEndian64(segment)...)
}

func deletePageKey(segment uint64, page int) []byte {
	return binary.BigEndian.AppendUint16(deletesKey(segment), uint16(page))
}

func commitRecordKey(txn string) []byte { return append([]byte{keyCommitRecord}, txn...) }

func preparedKey(txn string) []byte { return append([]byte{keyPrepared}, txn...) }

func finishedKey(n uint64) []byte { return append([]byte{keyFinished}, wire.BigEndian64(n)...) }

// partOfKey reverses chunks.PartKey.
func partOfKey(key []byte) segment.PartID {
	return segment.PartID{Segment: binary.BigEndian.Uint64(key[1:]), Part: int(binary.BigEndian.Uint16(key[9:]))}
}

package command

import (
	"encoding/binary"
	"fmt"

	"skein/catalog"
	"skein/internal/base/wire"
)

// CommitRecord is the decision of a primary to commit a transaction. The primary keeps
// it apart from its bounded history, until a Release names it.
type CommitRecord struct {
	Txn    string
	Result Result
	// Participants are the other tablets that have prepared the transaction.
	Participants []catalog.TabletID
}

// Release deletes the commit records of transactions that all participants have applied.
// It ignores transactions without a record.
type Release struct{ Txns []string }

// MaxRelease bounds the transactions of one Release.
const MaxRelease = 1 << 12

const commitRecordVersion = 1

func (Release) kind() commandKind { return kindRelease }

func (Release) txn() string { return "" }

func (c Release) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(c.Txns)))
	for _, txn := range c.Txns {
		dst = wire.AppendString(dst, txn)
	}
	return dst
}

func readRelease(r *wire.Reader) (c Release) {
	for range r.Count(MaxRelease) {
		c.Txns = append(c.Txns, r.Text())
	}
	return c
}

// Encode returns the stored form of the record.
func (c CommitRecord) Encode() []byte { return c.append([]byte{commitRecordVersion}) }

// DecodeCommitRecord reverses CommitRecord.Encode.
func DecodeCommitRecord(value []byte) (CommitRecord, error) {
	r := wire.NewReader(value)
	if version := r.Byte(); version != commitRecordVersion {
		return CommitRecord{}, fmt.Errorf("commit record version %d, this release reads up to %d", version, commitRecordVersion)
	}
	c := readCommitRecord(r)
	return c, r.Done()
}

func (c CommitRecord) append(dst []byte) []byte {
	return appendTablets(c.Result.append(wire.AppendString(dst, c.Txn)), c.Participants)
}

func readCommitRecord(r *wire.Reader) CommitRecord {
	return CommitRecord{Txn: r.Text(), Result: readResult(r, resultVersion), Participants: readTablets(r)}
}

func appendTablets(dst []byte, ids []catalog.TabletID) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(ids)))
	for _, id := range ids {
		dst = binary.AppendUvarint(dst, uint64(id))
	}
	return dst
}

func readTablets(r *wire.Reader) (ids []catalog.TabletID) {
	for range r.Count(uint64(r.Len())) { // an id takes at least a byte
		ids = append(ids, catalog.TabletID(r.Uvarint()))
	}
	return ids
}

package command

import (
	"encoding/binary"

	"skein/internal/base/wire"
)

// Adopt imports rows, tombstones and outcomes from the source of a split or merge. It checks no keys, because the
// source has checked them and the target is not used before the copy is complete. A Copy produces the Adopts, which
// must be applied in its order. Their transaction ids make them idempotent.
type Adopt struct {
	Txn string
	// The rows are one segment: either Inline, or the transaction's staged segment if Segments is 1.
	Segments uint32
	Inline   []byte
	// First is the RowID that the segment's first row gets. It must be the next
	// one: a command that was lost would otherwise go unnoticed.
	First uint64
	// Times and Dead are when rows of the segment were committed and deleted. Row
	// numbers count from the segment's first row.
	Times []RowTime
	Dead  []RowTime
	// Marks are the tombstones of rows that were adopted earlier, by RowID.
	Marks []RowTime
	// Finished are outcomes of transactions, the oldest first.
	Finished []FinishedTxn
	// Forgotten is the greatest Stamp of the outcomes that the other tablet has evicted.
	Forgotten uint64
	// Records are commit records that wait for their release.
	Records []CommitRecord
	// Horizon is the oldest timestamp at which the rows can be read. Closed is a closed timestamp for the target.
	Horizon, Closed uint64
}

// RowTime is a row with its commit or delete timestamp.
type RowTime struct{ Row, Time uint64 }

// FinishedTxn is a transaction and its outcome.
type FinishedTxn struct {
	Txn    string
	Result Result
	// Stamp is not below the Since of any step that must not run again. It is 0 if the step
	// that finished the transaction had no time.
	Stamp uint64
}

func (Adopt) kind() commandKind { return kindAdopt }

func (c Adopt) txn() string { return c.Txn }

func (c Adopt) append(dst []byte) []byte {
	dst = wire.AppendString(dst, c.Txn)
	dst = binary.LittleEndian.AppendUint32(dst, c.Segments)
	dst = wire.AppendBytes(dst, c.Inline)
	for _, v := range []uint64{c.First, c.Horizon, c.Closed} {
		dst = binary.AppendUvarint(dst, v)
	}
	for _, list := range [][]RowTime{c.Times, c.Dead, c.Marks} {
		dst = appendRowTimes(dst, list)
	}
	dst = binary.AppendUvarint(dst, uint64(len(c.Finished)))
	for _, f := range c.Finished {
		dst = f.Result.append(wire.AppendString(dst, f.Txn))
	}
	return dst
}

func readAdopt(r *wire.Reader) Adopt {
	c := Adopt{Txn: r.Text(), Segments: r.Uint32(), Inline: r.Bytes(), First: r.Uvarint(), Horizon: r.Uvarint(), Closed: r.Uvarint()}
	for _, list := range []*[]RowTime{&c.Times, &c.Dead, &c.Marks} {
		*list = readRowTimes(r)
	}
	if n := r.Count(uint64(r.Len())); n > 0 {
		c.Finished = make([]FinishedTxn, n)
		for i := range c.Finished {
			c.Finished[i] = FinishedTxn{Txn: r.Text(), Result: readResult(r, resultVersion)}
		}
	}
	return c
}

func appendRowTimes(dst []byte, list []RowTime) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	var last RowTime
	for _, x := range list {
		dst = binary.AppendVarint(dst, int64(x.Row-last.Row))
		dst = binary.AppendVarint(dst, int64(x.Time-last.Time))
		last = x
	}
	return dst
}

func readRowTimes(r *wire.Reader) []RowTime {
	n := r.Count(uint64(r.Len())) // one takes at least two bytes
	if n == 0 {
		return nil
	}
	list := make([]RowTime, n)
	var last RowTime
	for i := range list {
		last.Row += uint64(r.Varint())
		last.Time += uint64(r.Varint())
		list[i] = last
	}
	return list
}

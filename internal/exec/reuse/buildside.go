package reuse

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"slices"

	"github.com/cespare/xxhash/v2"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/hashing"
	"skein/internal/exec/join"
	"skein/internal/exec/querycache"
)

// largestBuildBytes bounds the copy of a build side that its digest needs. Each row takes about rowOverhead beside its values.
const largestBuildBytes, rowOverhead = 16 << 20, 32

// buildSides are the loaded build sides of a pipeline's joins. The order of their rows varies between runs, and no
// allowed aggregate depends on it, so neither does anything here.
type buildSides []*join.Shared

// fingerprint tells most build sides apart at little cost. It only decides whether a query counts as a repetition. It
// returns false if a side is too large beside a scan of so many rows, or is not in memory.
func (sides buildSides) fingerprint(scanned int) (fingerprint []byte, usable bool) {
	for _, side := range sides {
		rows, bytes, loaded := side.Size()
		copied := bytes + int64(rows)*rowOverhead
		if !loaded || copied > largestBuildBytes || rows*threshold.ScannedPerDigestedRow.Int() > scanned {
			return nil, false
		}
		sum := uint64(rows)
		if rows*threshold.ScannedPerHashedRow.Int() <= scanned {
			sum += sumOfHashes(side)
		}
		fingerprint = binary.LittleEndian.AppendUint64(fingerprint, sum)
	}
	return fingerprint, true
}

func sumOfHashes(side *join.Shared) (sum uint64) {
	var hasher hashing.PartitionHasher
	for batch := range side.Rows() {
		for len(hasher.Keys) < len(batch.Cols) {
			hasher.Keys = append(hasher.Keys, len(hasher.Keys))
		}
		for _, h := range hasher.Hash(batch) {
			sum += h
		}
	}
	return sum
}

// digestBytes returns the memory that digest needs.
func (sides buildSides) digestBytes() (most int64) {
	for _, side := range sides {
		rows, bytes, _ := side.Size()
		most = max(most, bytes+int64(rows)*rowOverhead)
	}
	return most
}

// digest identifies the rows of all sides.
func (sides buildSides) digest() (digest querycache.Digest) {
	h := sha256.New()
	for _, side := range sides {
		writeRows(h, side)
	}
	h.Sum(digest[:0])
	return digest
}

// writeRows writes the rows of a side in the order of their hashes. A collision of those can only change the order.
func writeRows(h hash.Hash, side *join.Shared) {
	type row struct {
		hash     uint64
		from, to int
	}
	count, bytes, _ := side.Size()
	rows, encoded := make([]row, 0, count), make([]byte, 0, bytes)
	for batch := range side.Rows() {
		for i := range batch.Len {
			from := len(encoded)
			for _, v := range batch.Cols {
				encoded = appendValue(encoded, v, i)
			}
			rows = append(rows, row{xxhash.Sum64(encoded[from:]), from, len(encoded)})
		}
	}
	slices.SortFunc(rows, func(a, b row) int { return cmp.Compare(a.hash, b.hash) })
	_, _ = h.Write(binary.AppendUvarint(nil, uint64(len(rows)))) // A hash never fails.
	for _, r := range rows {
		_, _ = h.Write(encoded[r.from:r.to])
	}
}

// appendValue appends the exact bytes of a value that is not nested. Unlike a key, they tell -0 from 0, and 1.0 from 1.00.
func appendValue(dst []byte, v *columnar.Vector, row int) []byte {
	if v.IsNull(row) {
		return append(dst, 0)
	}
	var value []byte
	switch width := columnar.Width(v.Type); {
	case width == 0:
		value = v.BytesAt(row)
	case v.Const:
		value = v.Data[:width]
	default:
		value = v.Data[row*width:][:width]
	}
	return append(binary.AppendUvarint(dst, uint64(len(value))+1), value...)
}

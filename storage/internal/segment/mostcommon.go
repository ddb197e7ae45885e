package segment

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/wire"
)

// FrequentValue is a value that many rows of a column share. NULL is none.
type FrequentValue struct {
	Key  []byte // as of catalog.AppendKeyValue
	Rows uint64 // about how many
}

const (
	// MaxMostCommon is the maximum length of a column's list of most common values.
	MaxMostCommon = 16
	// maxFrequentKey is the longest key that is listed.
	maxFrequentKey = 256

	// A sample is one row in sixteen, within these bounds. A larger sample would slow down the encoding of small
	// segments.
	leastSample = 256
	mostSample  = 2048
	// A value is frequent if it occurs in 1/sampledShare of the sample and at least sampledLeast times, which is
	// unlikely by chance.
	sampledShare = 50
	sampledLeast = 8
)

// A sampler finds the frequent values of a segment's columns. It samples the same rows in each column.
type sampler struct {
	of     int      // rows of the segment
	rows   []int32  // the sample, ascending
	hashes []uint64 // of a column's values
	counts []uint16 // of the rows with the value, where it comes first
	first  []uint16 // hash table of the first places of values, from 1 on
	often  []sampledValue
	key    []byte
}

// sampledValue is a value that some rows of the sample have, such as the one given.
type sampledValue struct {
	row   int32
	count uint16
}

func newSampler(rows int) *sampler {
	n := min(rows, max(min(rows/16, mostSample), leastSample))
	s := &sampler{
		of: rows, rows: make([]int32, n), hashes: make([]uint64, n), counts: make([]uint16, n),
		first: make([]uint16, 1<<bits.Len(uint(2*n-1))),
	}
	for i := range s.rows {
		from, to := i*rows/n, (i+1)*rows/n
		// Vary the position within each stride, or periodic data would bias the sample.
		s.rows[i] = int32(from + int(mixWord(uint64(i))%uint64(to-from)))
	}
	return s
}

// appendFrequent appends the frequent values of a vector:
//
//	count      1 byte
//	values     rows, length of the key, key
func (s *sampler) appendFrequent(dst []byte, v *columnar.Vector) []byte {
	s.hash(v)
	s.count(v)
	at := len(dst)
	dst = append(dst, 0)
	col := []*columnar.Vector{v}
	for _, value := range s.topValues() {
		s.key = catalog.AppendKey(s.key[:0], col, int(value.row))
		if len(s.key) > maxFrequentKey {
			continue
		}
		dst[at]++
		dst = binary.AppendUvarint(dst, uint64(value.count)*uint64(s.of)/uint64(len(s.rows)))
		dst = wire.AppendBytes(dst, s.key)
	}
	return dst
}

// hash fills hashes; those of NULLs have no meaning.
func (s *sampler) hash(v *columnar.Vector) {
	switch width := columnar.Width(v.Type); width {
	case 1:
		hashWords(s, v.Data)
	case 2:
		hashWords(s, columnar.Values[uint16](v))
	case 4:
		hashWords(s, columnar.Values[uint32](v))
	case 8:
		hashWords(s, columnar.Values[uint64](v))
	case 0:
		hash := bytesHash(v.Type)
		for i, row := range s.rows {
			s.hashes[i] = hash(v.BytesAt(int(row)))
		}
	default:
		for i, row := range s.rows {
			s.hashes[i] = xxhash.Sum64(v.Data[int(row)*width : (int(row)+1)*width])
		}
	}
}

func hashWords[T uint8 | uint16 | uint32 | uint64](s *sampler, values []T) {
	for i, row := range s.rows {
		s.hashes[i] = mixWord(uint64(values[row]))
	}
}

// count fills often with the values that enough of the sample's rows have.
func (s *sampler) count(v *columnar.Vector) {
	clear(s.counts)
	clear(s.first)
	mask := uint64(len(s.first) - 1)
	for i, h := range s.hashes {
		if v.Valid != nil && v.IsNull(int(s.rows[i])) {
			continue
		}
		at := h & mask
		for s.first[at] > 0 && s.hashes[s.first[at]-1] != h {
			at = (at + 1) & mask
		}
		if s.first[at] == 0 {
			s.first[at] = uint16(i + 1)
		}
		s.counts[s.first[at]-1]++
	}
	s.often = s.often[:0]
	least := uint16(max(len(s.rows)/sampledShare, sampledLeast))
	for i, n := range s.counts {
		if n >= least {
			s.often = append(s.often, sampledValue{row: s.rows[i], count: n})
		}
	}
}

// topValues returns the values to list, most frequent first. If there are too many, it also omits those that are barely
// above the cut. Other segments would list different ones, and all of them would be undercounted.
func (s *sampler) topValues() []sampledValue {
	slices.SortFunc(s.often, func(a, b sampledValue) int {
		return cmp.Or(cmp.Compare(b.count, a.count), cmp.Compare(a.row, b.row))
	})
	if len(s.often) <= MaxMostCommon {
		return s.often
	}
	next := int(s.often[MaxMostCommon].count)
	n := 0
	for n < MaxMostCommon && 2*int(s.often[n].count) > 3*next {
		n++
	}
	return s.often[:n]
}

// readFrequent reads what appendFrequent wrote for a segment of so many rows.
// Keys alias the record.
func readFrequent(r *wire.Reader, rows int) []FrequentValue {
	n := int(r.Byte())
	if n > MaxMostCommon {
		r.Fail()
		return nil
	}
	values := make([]FrequentValue, n)
	for i := range values {
		values[i].Rows = uint64(r.Count(uint64(rows)))
		values[i].Key = r.Take(uint64(r.Count(maxFrequentKey)))
	}
	return values
}

// MergeMostCommon adds a segment's most common values to sum. The result is in
// descending order of frequency and is cut to a length of most.
func MergeMostCommon(sum, values []FrequentValue, most int) []FrequentValue {
	for _, v := range values {
		i := slices.IndexFunc(sum, func(known FrequentValue) bool { return bytes.Equal(known.Key, v.Key) })
		if i >= 0 {
			sum[i].Rows += v.Rows
		} else {
			sum = append(sum, FrequentValue{Key: bytes.Clone(v.Key), Rows: v.Rows})
		}
	}
	slices.SortFunc(sum, func(a, b FrequentValue) int {
		return cmp.Or(cmp.Compare(b.Rows, a.Rows), bytes.Compare(a.Key, b.Key))
	})
	return sum[:min(len(sum), most)]
}

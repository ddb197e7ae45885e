package partition

import (
	"context"
	"math"
	"math/bits"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/cutoff"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

const (
	// A Sieve has enough counters that the other groups add about 1/noisePart of the cutoff to a group's counter.
	noisePart = 4
	// fullCounter stands for this many rows or more.
	fullCounter = math.MaxUint16
	// The hashes below sampleEnd are the sample. The counters are chosen by the lowest bits.
	sampleEnd = 1 << 29
	// maxSievePause is the longest backoff of a Sieve, in ranges of partitions.
	maxSievePause = 15
)

// Round selects some of the groups in a range of partitions.
type Round int

const (
	All    Round = iota
	Sample       // a few groups, from which the top-k gets its first cutoff
	Rest         // the groups outside the sample
)

// Sieve drops the rows of groups that are too small for the top-k of ORDER BY count DESC, without looking at their keys.
//
// It counts the rows of a partition by some bits of their hashes. All rows of a group have the same counter, so that is
// at least the group's count. If it is below the count of the k-th group so far, the group cannot be among the first k.
// If it is equal, the group can at best tie, and the further sort keys decide if they are group keys. A group thus keeps
// all its rows or none, and the result is exact.
type Sieve struct {
	test    *cutoff.Test
	weights int // the column that says how many rows each row stands for, or -1 for one
	acct    *mem.Account
	reader  Reader

	counters            []uint16 // empty if all rows pass
	counts              []int32  // by position in a piece
	above, tied, merged []int32
	pause, length       int // the remaining and the total length of the backoff
}

// NewSieve returns a sieve for Rows that keep their hashes. The first key of test is the count, and the others are
// columns of the rows. weights is the column of the partial counts, or -1 if a row counts once at most.
func NewSieve(test *cutoff.Test, weights int, budget *mem.Budget) *Sieve {
	return &Sieve{test: test, weights: weights, acct: budget.Account("counters of groups")}
}

// Ready reports whether the top-k has a cutoff.
func (s *Sieve) Ready() bool { return s.test.Ready() }

// Close releases the memory.
func (s *Sieve) Close() {
	s.counters = nil
	s.acct.Close()
}

// Each passes those rows of some partitions to f whose groups belong to a round and may reach the top. f also gets their
// hashes, by row.
func (s *Sieve) Each(ctx context.Context, inputs []*Rows, partitions Range, round Round, f func(*columnar.Batch, []uint32) error) error {
	if err := s.count(ctx, inputs, partitions); err != nil {
		return err
	}
	var seen, passed int
	err := s.reader.eachPiece(ctx, inputs, partitions, func(in *piece) error {
		positions, err := s.pass(in)
		if err != nil {
			return err
		}
		seen, passed = seen+in.len, passed+len(positions)
		if round != All {
			positions = s.keepRound(positions, in.hashes, round)
		}
		if len(positions) == 0 {
			return nil
		}
		if len(positions) == in.len {
			positions = nil
		}
		return in.send(positions, f)
	})
	if len(s.counters) > 0 && 4*passed > 3*seen {
		s.pause, s.length = s.length, min(2*s.length+1, maxSievePause)
	} else if len(s.counters) > 0 {
		s.length = 0
	}
	return err
}

// count fills the counters, or leaves them empty if they cannot pay or do not fit.
func (s *Sieve) count(ctx context.Context, inputs []*Rows, partitions Range) error {
	s.counters = s.counters[:0]
	s.pause--
	if s.pause >= 0 || !s.Ready() || s.test.Count() <= 0 {
		return nil
	}
	rows := 0
	for _, input := range inputs {
		rows += input.rows * (partitions.To - partitions.From) / Count
	}
	// Partial counts and uneven groups add more noise than the number of rows suggests.
	wanted := max(int64(rows)*noisePart/s.test.Count(), int64(rows)/noisePart)
	size := min(1<<bits.Len64(uint64(wanted)), threshold.SieveCounters.Int())
	if size > cap(s.counters) {
		s.counters = mem.Free(s.acct, s.counters)
	}
	if err := mem.Extend(s.acct, &s.counters, size); mem.IsOutOfMemory(err) {
		return nil
	} else if err != nil {
		return err
	}
	return s.reader.eachPiece(ctx, inputs, partitions, s.countPiece)
}

func (s *Sieve) countPiece(in *piece) error {
	if s.weights < 0 {
		countEach(s.counters, in.hashes, 1)
		return nil
	}
	v, err := in.column(s.weights)
	if err != nil {
		return err
	}
	// The value under a NULL can only raise a counter.
	switch weights := columnar.Values[uint64](v); {
	case vec.AllNull(v):
	case v.Const:
		countEach(s.counters, in.hashes, uint32(min(weights[0], fullCounter)))
	default:
		counters, mask := s.counters, uint32(len(s.counters)-1)
		for i, hash := range in.hashes {
			counter := &counters[hash&mask]
			*counter = uint16(min(uint64(*counter)+min(weights[i], fullCounter), fullCounter))
		}
	}
	return nil
}

func countEach(counters []uint16, hashes []uint32, weight uint32) {
	mask := uint32(len(counters) - 1)
	for _, hash := range hashes {
		counter := &counters[hash&mask]
		*counter = uint16(min(uint32(*counter)+weight, fullCounter))
	}
}

// pass returns the positions of the rows whose groups may reach the top.
func (s *Sieve) pass(in *piece) ([]int32, error) {
	if len(s.counters) == 0 {
		return vec.Rows(nil, in.len), nil
	}
	count := uint16(min(s.test.Count(), fullCounter))
	// A full counter is no exact bound, so it never ties.
	if count == fullCounter || s.test.Keys() == 1 {
		s.divide(in.hashes, count, count)
		return s.above, nil
	}
	s.divide(in.hashes, count+1, count)
	tied, err := s.test.Pass(s.tied, 1, in.column)
	if err != nil || len(tied) == 0 {
		return s.above, err
	}
	s.merged = vec.MergeRows(s.merged, s.above, tied)
	return s.merged, nil
}

// divide lists the positions whose counters reach least in s.above, and those whose counters equal tie in s.tied.
func (s *Sieve) divide(hashes []uint32, least, tie uint16) {
	s.counts = vec.Resize(s.counts, len(hashes))
	counts, counters, mask := s.counts[:len(hashes)], s.counters, uint32(len(s.counters)-1)
	for i, hash := range hashes {
		counts[i] = int32(counters[hash&mask])
	}
	above, tied := vec.Resize(s.above, len(hashes)), vec.Resize(s.tied, len(hashes))
	s.above = above[:simd.SelectRange(above, counts, nil, int32(least), fullCounter)]
	s.tied = tied[:simd.SelectRange(tied, counts, nil, int32(tie), int32(tie))]
}

// keepRound returns the positions that belong to a round. positions may be s.merged.
func (s *Sieve) keepRound(positions []int32, hashes []uint32, round Round) []int32 {
	kept, n := vec.Resize(s.merged, len(positions)), 0
	for _, at := range positions {
		kept[n] = at
		n += kernel.BoolToInt(hashes[at] < sampleEnd == (round == Sample))
	}
	s.merged = kept[:n]
	return s.merged
}

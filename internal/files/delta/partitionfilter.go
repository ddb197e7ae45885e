package delta

import (
	"bytes"
	"slices"

	"skein/internal/files/lake"
)

// maxExcludedBytes bounds the memory for the partitions that a partitionFilter records.
const maxExcludedBytes = 16 << 20

// partitionTest reports for each packed partition whether a scan may need its files.
type partitionTest func(partitions []string) []bool

// needsAny reports whether the scan needs one of many partitions.
func (needs partitionTest) needsAny(partitions []string) bool {
	for some := range slices.Chunk(partitions, lake.BatchFiles) {
		if slices.Contains(needs(some), true) {
			return true
		}
	}
	return false
}

// orIn returns a test that also accepts the partitions of some blocks.
func (needs partitionTest) orIn(blocks []*block) partitionTest {
	held := map[string]bool{}
	for _, b := range blocks {
		for _, p := range b.partitions {
			held[p] = true
		}
	}
	return func(partitions []string) []bool {
		needed := needs(partitions)
		for i, p := range partitions {
			needed[i] = needed[i] || held[p]
		}
		return needed
	}
}

// partitionFilter selects the rows of a checkpoint that are in a scan's partitions, before they are converted.
type partitionFilter struct {
	needs      partitionTest
	index      map[[2]uint64]int32 // in verdicts, by the hash of a partition
	verdicts   []bool
	excluded   []string
	bytes      int  // of the above
	overflowed bool // excluded is incomplete

	last      []byte
	verdictOf []int32 // by row
	needed    []bool
}

// apply reports for each row whether the scan may need it. It returns nil for all rows.
func (s *partitionFilter) apply(c *addColumn) []bool {
	if s == nil || c.partition == nil {
		return nil
	}
	if s.index == nil || s.bytes > maxExcludedBytes {
		*s = partitionFilter{needs: s.needs, index: map[[2]uint64]int32{}, overflowed: s.index != nil}
	}
	var unknown []string
	var at int32
	s.verdictOf, s.needed = s.verdictOf[:0], s.needed[:0]
	for row := range c.Len {
		if text := c.partitionAt(row); row == 0 || !bytes.Equal(text, s.last) {
			hash, known := hashOf(text), false
			if at, known = s.index[hash]; !known {
				at, unknown = int32(len(s.index)), append(unknown, string(text))
				s.index[hash], s.bytes = at, s.bytes+64+len(text)
			}
			s.last = append(s.last[:0], text...)
		}
		s.verdictOf = append(s.verdictOf, at)
	}
	for some := range slices.Chunk(unknown, lake.BatchFiles) {
		for i, needed := range s.needs(some) {
			s.verdicts = append(s.verdicts, needed)
			if !needed {
				s.excluded = append(s.excluded, some[i])
			}
		}
	}
	for _, at := range s.verdictOf {
		s.needed = append(s.needed, s.verdicts[at])
	}
	return s.needed
}

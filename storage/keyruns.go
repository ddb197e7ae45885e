package storage

import (
	"math"

	"skein/internal/base/keyrange"
	"skein/internal/base/threshold"
	"skein/storage/internal/segment"
)

// KeyRuns returns the ranges in which most values of an integer column lie, from the zone maps of its blocks. It returns
// nil for a small tablet, and for a column whose values are in no order.
func (s *Snapshot) KeyRuns(column int) keyrange.Runs {
	table := s.tablet.Table()
	if column >= len(table.Columns) || !keyrange.Supports(table.Columns[column].Type) || s.Rows() < threshold.RangedTabletRows.Uint() {
		return nil
	}
	// zones returns the zone maps of up to most blocks of each segment.
	zones := func(most int) (blocks []keyrange.Run) {
		for _, seg := range s.segments() {
			values, _ := seg.Meta.Values(table, column)
			live := float64(values) / float64(seg.Meta.Rows) * float64(seg.LiveRows()) / float64(seg.Meta.Rows)
			for b := 0; b < most && b*segment.BlockRows < seg.Meta.Rows; b++ {
				rows := uint64(live * float64(min(segment.BlockRows, seg.Meta.Rows-b*segment.BlockRows)))
				if low, high := seg.Meta.IntegerBounds(table, column, b); low <= high && rows > 0 {
					blocks = append(blocks, keyrange.Run{Low: low, High: high, Rows: rows})
				}
			}
		}
		return blocks
	}
	if unordered(zones(sampledBlocks)) {
		return nil
	}
	return keyrange.Coalesce(zones(math.MaxInt), segment.BlockRows)
}

// sampledBlocks is how many blocks of each segment decide whether a column is worth a look at all its blocks.
const sampledBlocks = 4

// unordered reports whether most rows are in blocks that span over half of all keys. A few rows show nothing.
func unordered(blocks []keyrange.Run) bool {
	all := keyrange.Run{Low: math.MaxInt64, High: math.MinInt64}
	for _, b := range blocks {
		all = keyrange.Run{Low: min(all.Low, b.Low), High: max(all.High, b.High), Rows: all.Rows + b.Rows}
	}
	var wide uint64
	for _, b := range blocks {
		if 2*b.Width() > all.Width() {
			wide += b.Rows
		}
	}
	return all.Rows > 2*segment.BlockRows && 2*wide > all.Rows
}

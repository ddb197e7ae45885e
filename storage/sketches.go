package storage

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/hll"
	"skein/internal/types/widening"
	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// sketches is the union of the segments' sketches. A sketch cannot be subtracted, so replaced segments count until the
// union is rebuilt.
type sketches struct {
	mu       sync.Mutex
	instance uint64
	seen     map[uint64]bool
	rows     uint64                 // of the segments seen
	columns  map[int]*columnSketch  // by column id
	summary  map[int]sketchedColumn // copy-on-write summary of columns; computed lazily
	// live describes the live rows of the segments that Analyze has read.
	live     map[uint64]*segment.Meta
	analyses atomic.Uint64 // counts the calls of Analyze
	outdated atomic.Bool   // the saved union is damaged, or older than the last Analyze
}

// columnSketch describes the values of a column in the segments seen.
type columnSketch struct {
	sketch   hll.Compact
	frequent []segment.FrequentValue // the most frequent first
}

// leastFrequent is the least share of a tablet's rows that makes a value frequent.
const leastFrequent = 0.01

// rememberedFrequent is how many values per column are counted across segments. The surplus leaves room for values that
// become frequent later.
const rememberedFrequent = 4 * segment.MaxMostCommon

// Small segments have no sketches. Their rows are read instead if they exceed 1/smallShare of the tablet's rows.
// Compaction soon merges them, so one call reads at most smallReads segments.
const (
	smallShare = 8
	smallReads = 4
)

// sketchedColumn is what sketches say of a column.
type sketchedColumn struct {
	sketch   *hll.Compact
	distinct uint64
	frequent []segment.FrequentValue // among rows
	rows     uint64
}

// sketched summarises the sketches by column id. Do not modify the map.
func (s *Snapshot) sketched() map[int]sketchedColumn {
	k := &s.tablet.sketches
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.instance != s.view.instance || k.stale(s.segments()) {
		k.instance, k.rows, k.summary, k.live = s.view.instance, 0, nil, nil
		k.seen, k.columns = make(map[uint64]bool), make(map[int]*columnSketch)
	}
	table := s.tablet.Table()
	r, reads := s.tablet.store.reader(table, s.view), smallBudget(s.segments())
	for _, seg := range s.segments() {
		var err error
		switch {
		case k.seen[seg.ID]:
			continue
		case seg.Meta.Rows >= segment.MinSketchRows:
			err = k.add(r, seg)
		case reads == 0 || seg.LiveRows() == 0:
			continue
		default:
			reads--
			_, err = k.addRows(r, table, seg)
		}
		if err != nil {
			// The planner does without; a scan will report damaged data.
			s.tablet.store.log.Warn("reading the sketches of a segment failed", "tablet", uint64(s.tablet.id), "segment", seg.ID, "error", err)
		}
		k.seen[seg.ID], k.summary = true, nil
		k.rows += uint64(seg.Meta.Rows)
	}
	if k.summary == nil {
		k.summary = make(map[int]sketchedColumn, len(k.columns))
		for id, c := range k.columns {
			most := c.frequent[:min(len(c.frequent), segment.MaxMostCommon)]
			k.summary[id] = sketchedColumn{sketch: new(c.sketch), distinct: c.sketch.Sketch().Estimate(), frequent: slices.Clone(most), rows: k.rows}
		}
	}
	return k.summary
}

// smallBudget returns how many small segments are worth reading.
func smallBudget(segments []*manifest.Entry) int {
	small, all := 0, 0
	for _, seg := range segments {
		if all += seg.Meta.Rows; seg.Meta.Rows < segment.MinSketchRows {
			small += seg.Meta.Rows
		}
	}
	if small*smallShare <= all {
		return 0
	}
	return smallReads
}

// stale reports whether most or all of the sketched rows are in segments that have been replaced.
func (k *sketches) stale(segments []*manifest.Entry) bool {
	rows, replaced := uint64(0), len(k.seen) > 0
	for _, seg := range segments {
		rows, replaced = rows+uint64(seg.Meta.Rows), replaced && !k.seen[seg.ID]
	}
	return replaced || k.rows > 2*rows || len(k.seen) > 2*len(segments)+64
}

// add merges in the sketches of a segment. Segments in old formats have none.
func (k *sketches) add(r *chunks.Reader, seg *manifest.Entry) error {
	if seg.Meta.Sketches.Size == 0 {
		return nil
	}
	err := r.WithChunk(seg.ID, seg.Meta, seg.Meta.Sketches, func(src []byte) error {
		return segment.ReadSketches(src, seg.Meta, func(c int, s *hll.Sketch, frequent []segment.FrequentValue) {
			column, table := &seg.Meta.Columns[c], r.Table()
			if at := table.ColumnByID(column.ID); at >= 0 && !column.HasKeysOf(table.Columns[at].Type) {
				frequent = nil
			}
			k.merge(column.ID, s, frequent)
		})
	})
	if err != nil {
		return fmt.Errorf("reading sketches: %w", err)
	}
	return nil
}

// merge adds the sketch of a column, which may be nil, and takes it over.
func (k *sketches) merge(id int, s *hll.Sketch, frequent []segment.FrequentValue) {
	if s == nil {
		return
	}
	c := k.columns[id]
	if c == nil {
		c = &columnSketch{}
		k.columns[id] = c
	}
	if known := c.sketch.Sketch(); !known.Covers(s) {
		s.Merge(known)
		c.sketch = hll.Compacted(s)
	}
	c.frequent = segment.MergeMostCommon(c.frequent, frequent, rememberedFrequent)
}

// as gives the frequent values the keys of a column's type. Older segments of long decimals may have short ones.
func (c sketchedColumn) as(dt arrow.DataType) sketchedColumn {
	if !widening.IsLongDecimal(dt) {
		return c
	}
	long := slices.Clone(c.frequent)
	for i := range long {
		long[i].Key = catalog.LongDecimalKey(long[i].Key)
	}
	c.frequent = segment.MergeMostCommon(nil, long, segment.MaxMostCommon)
	return c
}

// frequentOf scales the counts of the frequent values to a number of rows. Values in segments without a list count as
// distinct.
func (c sketchedColumn) frequentOf(rows uint64) []segment.FrequentValue {
	var out []segment.FrequentValue
	for _, f := range c.frequent {
		if share := float64(f.Rows) / float64(c.rows); share >= leastFrequent && rows > 0 {
			out = append(out, segment.FrequentValue{Key: f.Key, Rows: uint64(share * float64(rows))})
		}
	}
	return out
}

// analyzed returns what Analyze found in the segments that it read. Do not modify the map.
func (k *sketches) analyzed() map[uint64]*segment.Meta {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.live
}

package storage

import (
	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

const (
	sizeClassRatio  = 8
	maxMergedInputs = 4096
	// deadShare: one row in so many deleted has a segment rewritten.
	deadShare = 10
	// tidyShare: a quiet tablet's segment is rewritten to make it larger by
	// one part in so many.
	tidyShare = 8
	// tidyDeadShare is deadShare in a quiet tablet.
	tidyDeadShare = 1024
)

// mergeBytes bounds the decoded input of a merge of several segments. Scans decode
// a segment's column as a whole, so the bound follows the cache.
func (o *Options) mergeBytes() int64 { return min(max(o.CacheBytes/4, 8<<20), 64<<20) }

// picker chooses what to compact.
type picker struct {
	manifest []*manifest.Entry
	table    *catalog.Table
	least    int    // segments to merge
	old      uint64 // rows deleted at or before can be left out
	defaults *columnDefaults
	maxBytes int64   // see Options.mergeBytes
	quiet    bool    // nobody writes
	force    bool    // any garbage is worth a rewrite
	before   []int64 // before[i] is the memory that decoding manifest[:i] takes
}

// fits reports whether a run that begins at first may include last.
func (p *picker) fits(first, last int) bool {
	return first == last || (last-first < maxMergedInputs && p.before[last+1]-p.before[first] <= p.maxBytes)
}

// ahead reports whether a segment has a column that this replica's metadata does
// not know yet. Rewriting the segment would lose that column.
func (p *picker) ahead(s *manifest.Entry) bool {
	for i := range s.Meta.Columns {
		if id := s.Meta.Columns[i].ID; id >= p.table.NextColumnID && !p.hasColumn(i, id) {
			return true
		}
	}
	return false
}

// hasColumn reports whether the table has a column id, probably at an ordinal.
func (p *picker) hasColumn(ordinal, id int) bool {
	return (ordinal < len(p.table.Columns) && p.table.ColumnID(ordinal) == id) || p.table.ColumnByID(id) >= 0
}

// droppedBytes is how much of a segment belongs to dropped columns. It is 0 if
// no other column remains, since a segment needs one.
func (p *picker) droppedBytes(s *manifest.Entry) (bytes int) {
	remains := false
	for i := range s.Meta.Columns {
		if c := &s.Meta.Columns[i]; p.hasColumn(i, c.ID) {
			remains = true
		} else {
			bytes += int(c.Chunk.Size)
		}
	}
	if !remains {
		return 0
	}
	return bytes
}

// droppable is how many rows of a segment can be left out.
func (p *picker) droppable(s *manifest.Entry) int {
	if s.Dropped != 0 {
		if s.Dropped <= p.old {
			return s.Meta.Rows
		}
		return 0
	}
	return s.Deletes.CountAt(p.old, 0, s.Meta.Rows)
}

// pick returns disjoint runs of adjacent segments to merge each, or of one to
// rewrite, or nil. It looks at all segments, so it returns all runs of a kind,
// and smallest ones go before those of which rows can be left out: else the
// more had piled up, the dearer each merge would be.
func (p *picker) pick() [][]*manifest.Entry {
	rows := make([]int, len(p.manifest)) // that remain
	p.before = make([]int64, len(p.manifest)+1)
	for i, s := range p.manifest {
		if p.ahead(s) {
			return nil // until the metadata has caught up
		}
		rows[i] = s.Meta.Rows - p.droppable(s)
		p.before[i+1] = p.before[i]
		if rows[i] > 0 {
			p.before[i+1] += max(int64(s.Meta.ChunkBytes), s.Meta.DecodedBytes.Load())
		}
	}
	taken := make([]bool, len(p.manifest))
	runs := p.ofClass(sizeClassRatio, rows, taken)
	if runs = append(runs, p.heavyRuns(rows, taken)...); runs != nil {
		return runs
	}
	for class := sizeClassRatio * sizeClassRatio; class <= segment.MaxRows/2; class *= sizeClassRatio {
		if runs := p.ofClass(class, rows, taken); runs != nil {
			return runs
		}
	}
	if p.quiet {
		if run := p.tidy(rows); run != nil {
			return [][]*manifest.Entry{run}
		}
	}
	return nil
}

// heavyRuns returns the segments, of those not taken, that are worth rewriting
// for what can be left out, together with neighbours of the kind.
func (p *picker) heavyRuns(rows []int, taken []bool) (runs [][]*manifest.Entry) {
	heavy := func(i int) bool { return !taken[i] && p.heavy(p.manifest[i], rows[i]) }
	for i := 0; i < len(p.manifest); {
		if !heavy(i) {
			i++
			continue
		}
		end, total := i+1, rows[i]
		for end < len(p.manifest) && p.fits(i, end) && heavy(end) &&
			total+rows[end] <= segment.MaxRows && p.mergeable(p.manifest[i], p.manifest[end]) {
			total, end = total+rows[end], end+1
		}
		runs = append(runs, p.manifest[i:end:end])
		i = end
	}
	return runs
}

// ofClass returns runs of segments of at most class rows and takes them.
func (p *picker) ofClass(class int, rows []int, taken []bool) (runs [][]*manifest.Entry) {
	for i := 0; i < len(p.manifest); {
		total, largest, end, full := 0, 0, i, false
		for end < len(p.manifest) && p.fits(i, end) && rows[end] <= class && p.mergeable(p.manifest[i], p.manifest[end]) {
			if full = total+rows[end] > segment.MaxRows; full {
				break
			}
			total, largest, end = total+rows[end], max(largest, rows[end]), end+1
		}
		if total >= 2*largest && (end-i >= p.least || (full && end-i > 1 && total >= segment.MaxRows/2)) {
			runs = append(runs, p.manifest[i:end:end])
			for k := i; k < end; k++ {
				taken[k] = true
			}
		}
		i = max(end, i+1)
	}
	return runs
}

// tidy returns neighbours that fit into one segment, if that is worth
// rewriting the largest of them, or a segment with more than a few dead rows.
func (p *picker) tidy(rows []int) []*manifest.Entry {
	for i := 0; i < len(p.manifest); {
		total, largest, end := 0, 0, i
		for end < len(p.manifest) && p.fits(i, end) && total+rows[end] <= segment.MaxRows && p.mergeable(p.manifest[i], p.manifest[end]) {
			total, largest, end = total+rows[end], max(largest, rows[end]), end+1
		}
		if end-i > 1 && (end-i >= p.least || total-largest >= largest/tidyShare) {
			return p.manifest[i:end:end]
		}
		i = max(end, i+1)
	}
	for i, s := range p.manifest {
		if gone := s.Meta.Rows - rows[i]; gone > 0 && gone >= s.Meta.Rows/tidyDeadShare {
			return p.manifest[i : i+1 : i+1]
		}
	}
	return nil
}

// heavy reports whether enough of a segment's rows or bytes can be left out
// to rewrite it for that alone.
func (p *picker) heavy(s *manifest.Entry, remain int) bool {
	if p.force {
		return remain < s.Meta.Rows || s.Dropped == 0 && p.droppedBytes(s) > 0
	}
	return (s.Meta.Rows-remain)*deadShare > s.Meta.Rows ||
		(s.Dropped == 0 && (p.droppedBytes(s)+int(s.Meta.Garbage.Bytes))*deadShare > s.Meta.ChunkBytes)
}

// mergeable reports whether two segments can become one: where rows that lack a
// column meet rows that have it, its default must be known.
func (p *picker) mergeable(a, b *manifest.Entry) bool {
	if a.Dropped != 0 || b.Dropped != 0 {
		return false // a dropped segment goes by itself
	}
	if a.Meta.SameColumns(b.Meta) {
		return true
	}
	for c := range p.table.Columns {
		id := p.table.ColumnID(c)
		if (a.Meta.ColumnIndex(id) < 0) != (b.Meta.ColumnIndex(id) < 0) && !p.defaults.known(c) {
			return false
		}
	}
	return true
}

// columnDefaults are what the columns of a table read as in rows that are older
// than the columns, asked for once.
type columnDefaults struct {
	store  *Store
	table  *catalog.Table
	asked  []bool
	failed []bool
	values []*columnar.Vector // nil for NULL
}

func (s *Store) defaultsOf(table *catalog.Table) *columnDefaults {
	n := len(table.Columns)
	return &columnDefaults{store: s, table: table, asked: make([]bool, n), failed: make([]bool, n), values: make([]*columnar.Vector, n)}
}

// known reports whether a column's default can be had; a failure is logged, and
// leaves segments as they are.
func (d *columnDefaults) known(c int) bool {
	if d.asked[c] || d.table.Columns[c].MissingValue() == "" {
		return !d.failed[c]
	}
	d.asked[c] = true
	if d.store.opts.DefaultOf == nil {
		d.failed[c] = true
		return false
	}
	v, err := d.store.opts.DefaultOf(d.table, c)
	if err != nil {
		d.failed[c] = true
		d.store.log.Warn("a column's default cannot be read: segments with and without it stay apart",
			"table", d.table.QualifiedName(), "column", d.table.Columns[c].Name, "error", err)
		return false
	}
	d.values[c] = v
	return true
}

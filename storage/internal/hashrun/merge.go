package hashrun

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
	"sort"

	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
)

// piece is the ids that an extent shares with a segment or a sorted run.
type piece struct {
	extent
	rows   int             // an estimate for a part of a sorted run
	sparse *manifest.Entry // the segment, if some of the ids have no row
	merged uint64          // the offset of First in the merged run

	members []*manifest.Entry // of the sorted run
	present *manifest.IDSet   // their ids, during a merge
}

// pieces returns what is left of the run in segments that ascend by row id. The result ascends by offset.
func (r *Run) pieces(segments []*manifest.Entry) (pieces []piece, rows int) {
	for _, e := range r.extents {
		i := sort.Search(len(segments), func(i int) bool { return segments[i].LastRow() >= e.First })
		for next := 0; i < len(segments); i = next {
			ids := reach(segments, i)
			if ids = (Range{max(ids.First, e.First), min(ids.End, e.End)}); ids.First >= ids.End {
				break
			}
			p := piece{extent: extent{ids, e.offset + ids.First - e.First}}
			_, next = manifest.Group(segments, i)
			p.count(segments[i:next])
			pieces, rows = append(pieces, p), rows+p.rows
		}
	}
	return pieces, rows
}

// count finds the rows that a manifest.Group has in the piece, without reading anything.
func (p *piece) count(group []*manifest.Entry) {
	if run := group[0].Run(); run != nil {
		share := float64(max(p.End, run.First)-max(p.First, run.First)) / float64(run.Last-run.First+1)
		p.members, p.rows = group, int(math.Round(share*float64(manifest.StoredRows(group))))
		return
	}
	from, to := rowsIn(group[0], p.Range)
	p.rows = to - from
	if uint64(p.rows) < p.End-p.First {
		p.sparse = group[0]
	}
}

// readPresent gives the pieces of sorted runs their ids, which known has if they were read before. It returns the exact
// number of rows in all pieces.
func readPresent(r manifest.IDReader, pieces []piece, known map[*manifest.Run]*manifest.IDSet) (rows int, err error) {
	for i := range pieces {
		p := &pieces[i]
		if p.members == nil {
			rows += p.rows
			continue
		}
		run := p.members[0].Run()
		if known[run] == nil {
			known[run], err = manifest.ReadIDSet(r, p.members)
			if err != nil {
				return 0, err
			}
		}
		p.present = known[run]
		rows += p.present.Count(p.First, p.End)
	}
	return rows, nil
}

// Merge rewrites runs as one, without the rows that are gone. It works in steps, with a few MiB of memory, and a bit for
// each id of the sorted runs that have lost rows.
type Merge struct {
	Inputs  []*Run
	cursors []*cursor
	out     *writer
	buffers [2][]entry
}

// NewMerge plans a merge into an id that has never been used. segments are all staged and committed ones, by row id.
func NewMerge(r manifest.IDReader, id uint64, inputs []*Run, segments []*manifest.Entry, write WriteFunc) (*Merge, error) {
	m := &Merge{Inputs: inputs}
	var all []*piece
	var rows, entries int
	present := map[*manifest.Run]*manifest.IDSet{}
	for _, run := range inputs {
		pieces, estimate := run.pieces(segments)
		left, err := readPresent(r, pieces, present)
		if err != nil {
			return nil, err
		}
		for i := range pieces {
			all = append(all, &pieces[i])
		}
		// The merged run records the estimate, because Pick would otherwise find it stale at once.
		if rows, entries = rows+estimate, entries+min(left, run.blocks*blockKeys); left > 0 {
			m.cursors = append(m.cursors, newCursor(run, pieces))
		}
	}
	slices.SortFunc(all, func(a, b *piece) int { return cmp.Compare(a.First, b.First) })
	var extents []extent
	for _, p := range all {
		extents, p.merged = appendExtent(extents, p.Range)
	}
	m.out = newWriter(id, extents, rows, entries, write)
	return m, nil
}

// ID is that of the merged run.
func (m *Merge) ID() uint64 { return m.out.id }

// Bytes estimates the size of the merged run.
func (m *Merge) Bytes() int64 { return int64(m.out.blocks) * blockKeys * BytesPerRow }

// Step merges about the given number of entries. It returns nil until the run is complete. After an error, some parts
// may be stored.
func (m *Merge) Step(db Reader, entries int) (*Run, error) {
	for entries > 0 && m.out.err == nil {
		bound := uint64(math.MaxUint64) // no unread entry has a smaller hash
		for _, c := range m.cursors {
			if err := c.fill(db); err != nil {
				return nil, err
			}
			if len(c.entries) > 0 {
				bound = min(bound, c.entries[len(c.entries)-1].hash)
			}
		}
		if bound == math.MaxUint64 {
			return m.out.finish()
		}
		lists := make([][]entry, len(m.cursors))
		for i, c := range m.cursors {
			n := sort.Search(len(c.entries), func(i int) bool { return c.entries[i].hash > bound })
			lists[i], c.entries, entries = c.entries[:n], c.entries[n:], entries-n
		}
		m.out.add(m.mergeLists(lists))
	}
	return nil, m.out.err
}

// mergeLists merges sorted lists in pairs. The result is valid until the next call.
func (m *Merge) mergeLists(lists [][]entry) []entry {
	for round := 0; len(lists) > 1; round++ {
		out, merged := m.buffers[round%2][:0], lists[:0]
		for pair := range slices.Chunk(lists, 2) {
			start := len(out)
			if len(pair) == 1 {
				out = append(out, pair[0]...)
			} else {
				out = appendMerged(out, pair[0], pair[1])
			}
			merged = append(merged, out[start:])
		}
		m.buffers[round%2], lists = out, merged
	}
	return lists[0]
}

// appendMerged does not branch on the hashes, whose order no processor can predict.
func appendMerged(dst, a, b []entry) []entry {
	dst = slices.Grow(dst, len(a)+len(b))
	out, i, j := dst[len(dst):cap(dst)], 0, 0
	for i < len(a) && j < len(b) {
		x, y := a[i], b[j]
		fromB := uint64(int64(y.hash-x.hash) >> 63) // all ones or zero
		out[i+j] = entry{x.hash ^ (x.hash^y.hash)&fromB, x.offset ^ (x.offset^y.offset)&fromB}
		i, j = i+1+int(fromB), j-int(fromB)
	}
	return append(append(dst[:len(dst)+i+j], a[i:]...), b[j:]...)
}

// cursor reads the entries of a run whose rows are left, with their offsets in the merged run.
type cursor struct {
	run    *Run
	pieces []piece
	// starts has, for each offset>>shift, the first piece that may have such an offset.
	starts []int32
	shift  int

	part, page      int // the next to read
	entries, buffer []entry
}

func newCursor(run *Run, pieces []piece) *cursor {
	const startsPerPiece = 16
	c := &cursor{run: run, pieces: pieces, shift: max(run.offsetBits-bits.Len(uint(startsPerPiece*len(pieces))), 0)}
	c.starts = make([]int32, 1<<(run.offsetBits-c.shift))
	at := 0
	for i := range c.starts {
		for at < len(pieces) && pieces[at].endOffset() <= uint64(i)<<c.shift {
			at++
		}
		c.starts[i] = int32(at)
	}
	return c
}

// fill leaves no entries only at the end of the run.
func (c *cursor) fill(db Reader) (err error) {
	const pagesAtOnce = 32
	for err == nil && len(c.entries) == 0 && c.part < len(c.run.fences) {
		err = c.run.readPages(db, c.part, func(data []byte) error {
			c.buffer = c.buffer[:0]
			if c.page == 0 {
				kv.WillRead(data)
			}
			for end := min(c.page+pagesAtOnce, len(data)/pageBytes); c.page < end; c.page++ {
				p, err := c.run.verified(data, c.part, c.page)
				if err != nil {
					return err
				}
				c.buffer = c.appendLeft(c.buffer, p)
			}
			c.entries = c.buffer
			if c.page*pageBytes == len(data) {
				c.part, c.page = c.part+1, 0
			}
			return nil
		})
	}
	return err
}

func (c *cursor) appendLeft(dst []entry, p *page) []entry {
	pieces, run := c.pieces, c.run.stored
	for i := range p.count() {
		e := run.entryAt(p, i)
		at := int(c.starts[e.offset>>(c.shift&63)])
		for at < len(pieces) && pieces[at].endOffset() <= e.offset {
			at++
		}
		if at == len(pieces) || e.offset < pieces[at].offset {
			continue
		}
		in := &pieces[at]
		if in.present != nil && !in.present.Has(in.First+e.offset-in.offset) {
			continue
		}
		if in.sparse != nil {
			if _, exists := in.sparse.Row(in.First + e.offset - in.offset); !exists {
				continue
			}
		}
		dst = append(dst, entry{e.hash, in.merged + e.offset - in.offset})
	}
	return dst
}

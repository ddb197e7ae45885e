package storage

import (
	"math"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
	"skein/storage/internal/sortmerge"
)

// sortInput reads the keys and the values of a sorting merge within a bound of memory. It adds no value to the cache.
type sortInput struct {
	reader   *chunks.Reader
	order    *manifest.Order
	ordinals []int // of the columns that the merge writes
	maxBytes int64
	yield    func()
}

// sort returns all rows of the segments in order. It fails with errMergeTooLarge if the keys of several exceed the bound.
func (in *sortInput) sort(segments []*manifest.Entry) ([]sortmerge.Row, error) {
	var (
		keys  sortmerge.Keys
		total int64
	)
	for i, s := range segments {
		in.yield()
		values, err := in.reader.DecodeColumns(s.ID, s.Meta, in.order.Columns(in.reader.Table()))
		if err != nil {
			return nil, err
		}
		if total += noteDecoded(s.Meta, values); total > in.maxBytes && len(segments) > 1 {
			return nil, errMergeTooLarge
		}
		ids, err := s.ReadIDs(in.reader, nil, 0, s.Meta.Rows)
		if err != nil {
			return nil, err
		}
		keys.Append(in.order, values, ids, i, 0)
	}
	return sortmerge.Sort(&keys, in.yield), nil
}

// keysOf returns a reader of keys for a merge of the given number of runs. Each run gets an equal share of the memory.
func (in *sortInput) keysOf(segments []*manifest.Entry, runs int) sortmerge.ReadFunc {
	const bytesBesideKey = 64 // the row, its id and its window
	ordinals, share := in.order.Columns(in.reader.Table()), in.maxBytes/int64(runs)
	values, ids, batch := make([]*columnar.Vector, len(ordinals)), []int64(nil), segment.BlockRows
	return func(dst *sortmerge.Keys, source, from int) (err error) {
		in.yield()
		s := segments[source]
		rows := min(batch-from%batch, s.Meta.Rows-from)
		for i, col := range ordinals {
			pieces, err := in.reader.DecodeRows(s.ID, s.Meta, col, from, from+rows)
			if err != nil {
				return err
			}
			values[i] = pieces[0]
		}
		for rows > 1 && flatPrefix(values, rows)+int64(bytesBesideKey*rows) > share {
			batch /= 2
			rows = min(rows, batch)
		}
		if flatPrefix(values, rows)+int64(bytesBesideKey*rows) < share/4 && rows == batch {
			batch = min(2*batch, segment.BlockRows)
		}
		if ids, err = s.ReadIDs(in.reader, ids[:0], from, from+rows); err == nil {
			dst.Append(in.order, values, ids, source, from)
		}
		return err
	}
}

// decodedRows has a range of rows from each of a merge's segments, one after another.
type decodedRows struct {
	columnar.Batch
	shifts []int32 // by segment: from a position there to the one here
	bytes  int64
}

func (d *decodedRows) position(r sortmerge.Row) int32 { return r.At + d.shifts[r.Segment] }

// decode reads rows, which must be adjacent within each segment. It fails with errMergeTooLarge if they exceed the
// bound, and the caller can divide them.
func (in *sortInput) decode(segments []*manifest.Entry, rows []sortmerge.Row, divisible bool) (*decodedRows, error) {
	limit := in.maxBytes
	if !divisible {
		limit = math.MaxInt64
	}
	counts, ends := make([]int, len(segments)), make([]int, len(segments))
	for _, r := range rows {
		counts[r.Segment]++
		ends[r.Segment] = max(ends[r.Segment], int(r.At)+1)
	}
	d, pieces := &decodedRows{shifts: make([]int32, len(segments))}, make([][]*columnar.Vector, len(in.ordinals))
	for i, s := range segments {
		if counts[i] == 0 {
			continue
		}
		from := ends[i] - counts[i]
		bytes, err := in.appendRange(pieces, s, from, ends[i], limit-d.bytes)
		if err != nil {
			return nil, err
		}
		d.bytes += bytes
		if d.bytes > limit {
			return nil, errMergeTooLarge
		}
		d.shifts[i], d.Len = int32(d.Len-from), d.Len+counts[i]
	}
	for c, col := range in.ordinals {
		in.yield()
		v, err := segment.Concat(catalog.PhysicalType(in.reader.Table().Columns[col].Type), pieces[c])
		if err != nil {
			return nil, err
		}
		d.Cols, pieces[c] = append(d.Cols, v), nil
	}
	return d, nil
}

// appendRange appends the rows [from, to) of a segment to the pieces of each column, and returns their flat size.
// It expands no constant or dictionary beyond the limit.
func (in *sortInput) appendRange(pieces [][]*columnar.Vector, s *manifest.Entry, from, to int, limit int64) (bytes int64, err error) {
	in.yield()
	if to-from == s.Meta.Rows {
		whole, err := in.reader.DecodeColumns(s.ID, s.Meta, in.ordinals)
		if err != nil {
			return 0, err
		}
		for c, v := range whole {
			pieces[c] = append(pieces[c], v)
		}
		return noteDecoded(s.Meta, whole), nil
	}
	for c, col := range in.ordinals {
		batches, err := in.reader.DecodeRows(s.ID, s.Meta, col, from, to)
		if err != nil {
			return 0, err
		}
		for _, v := range batches {
			if bytes += flatSize(v); bytes > limit {
				return 0, errMergeTooLarge
			}
			// A few rows must keep neither their block nor its dictionary in memory.
			if v, err = v.Flatten(); err != nil {
				return 0, err
			}
			if to-from < segment.BlockRows {
				v = v.Clone()
			}
			pieces[c] = append(pieces[c], v)
		}
	}
	return bytes, nil
}

package patch

import (
	"cmp"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
	"skein/storage/internal/chunks"
	"skein/storage/internal/encoding"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// Apply returns the whole segment that a patch stands for. id and meta are those of its stored columns.
// The segments must have all the Sources, and the reader must have the patch's Table.
//
// The result shares chunks if one segment has exactly the patch's row ids. Otherwise this replica has
// compacted the rows differently from the proposer, and Apply encodes them anew. It also does so if the
// sketches or the metadata are damaged.
func (p *Patch) Apply(format encoding.Format, r *chunks.Reader, segments []*manifest.Entry,
	id uint64, meta *segment.Meta) (*segment.Segment, error) {
	base := manifest.Find(segments, p.ids[0].ID)
	sameRows := base != nil && base.Member == nil && base.Meta.Rows == p.rows && slices.Equal(idRuns(base), p.ids)
	if !sameRows || !base.Meta.Derivable() {
		return p.rebuild(format, r, segments, id, meta)
	}
	stored := [2]segment.Stored{{ID: base.ID, Meta: base.Meta}, {ID: id, Meta: meta}}
	for i := range stored {
		s := &stored[i]
		err := r.WithChunk(s.ID, s.Meta, s.Meta.Sketches, func(src []byte) error { s.Sketches = slices.Clone(src); return nil })
		if err == nil {
			s.Meta, err = r.DetailedOnce(s.ID, s.Meta)
		}
		if err != nil {
			return p.rebuild(format, r, segments, id, meta)
		}
	}
	var kept []int
	for i, c := range p.table.Columns {
		if !p.changed[i] {
			kept = append(kept, c.ID)
		}
	}
	return segment.Derive(stored[0], stored[1], kept)
}

// rebuild holds one column at a time. Piece.WorthSharing has bounded the size of each.
func (p *Patch) rebuild(format encoding.Format, r *chunks.Reader, segments []*manifest.Entry,
	id uint64, meta *segment.Meta) (*segment.Segment, error) {
	r = r.WithDefaults(func(c int) *columnar.Vector { return p.missing[c] })
	sources, rows, order, err := p.locateSources(r, segments)
	if err != nil {
		return nil, err
	}
	for _, s := range sources {
		r = r.For(s.Meta)
	}
	places, next := make([]int32, p.rows), int32(0)
	for hole := range p.Holes.All() {
		places[hole] = absent
	}
	for row := range places {
		if places[row] != absent {
			places[row], next = order[next], next+1
		}
	}
	// A column that no source has stays absent, as in a derived segment.
	table, ordinals := &catalog.Table{PrimaryKey: make([]int, len(p.table.PrimaryKey))}, []int{}
	for c, column := range r.Table().Columns {
		if at := slices.Index(p.table.PrimaryKey, c); at >= 0 {
			table.PrimaryKey[at] = len(ordinals)
		}
		if p.changed[c] || slices.ContainsFunc(sources, func(s *manifest.Entry) bool { return s.Meta.ColumnIndex(column.ID) >= 0 }) {
			table.Columns, ordinals = append(table.Columns, column), append(ordinals, c)
		}
	}
	return segment.EncodeColumns(format, table, p.rows, func(at int, _ *columnar.Vector) (v *columnar.Vector, err error) {
		c := ordinals[at]
		if p.changed[c] {
			if v, err = r.DecodeColumn(id, meta, c); err != nil {
				return nil, err
			}
			return v.Flatten()
		}
		values, err := columnar.NewBuilder(catalog.PhysicalType(table.Columns[at].Type))
		for i := 0; err == nil && i < len(sources); i++ {
			if v, err = r.DecodeColumn(sources[i].ID, sources[i].Meta, c); err == nil {
				err = values.AppendVector(v, rows[i])
			}
		}
		if err != nil {
			return nil, err
		}
		return spread(values, places, !slices.Contains(table.PrimaryKey, at)), nil
	})
}

// locateSources returns the segments that have the Sources, and the ascending rows of each. order has, for the sources by
// id, the index among all those rows.
func (p *Patch) locateSources(r *chunks.Reader,
	segments []*manifest.Entry) (sources []*manifest.Entry, rows [][]int32, order []int32, _ error) {
	places, err := manifest.Places(r, segments, p.Sources.ToArray())
	if err != nil {
		return nil, nil, nil, err
	}
	stored := sortedIndexes(len(places), func(a, b int32) int {
		return int(cmp.Or(places[a].Segment-places[b].Segment, places[a].Row-places[b].Row))
	})
	order = make([]int32, len(places))
	for at, i := range stored {
		if s := segments[places[i].Segment]; at == 0 || s != sources[len(sources)-1] {
			sources, rows = append(sources, s), append(rows, nil)
		}
		rows[len(rows)-1], order[i] = append(rows[len(rows)-1], places[i].Row), int32(at)
	}
	return sources, rows, order, nil
}

// sortedIndexes returns the numbers below n in the order of compare.
func sortedIndexes(n int, compare func(a, b int32) int) []int32 {
	indexes := make([]int32, n)
	for i := range indexes {
		indexes[i] = int32(i)
	}
	slices.SortFunc(indexes, compare)
	return indexes
}

// absent is the place of a hole's value.
const absent = -1

// narrow is the size up to which values of varying size need no bound of their own.
const narrow = 32

// spread returns the value at each place. A hole repeats another value, so that it widens no zone map.
// That is its neighbour's, or the smallest if the sizes vary. If even that is not narrow, the hole is NULL
// where mayBeNull allows it, and spread appends that NULL to the values.
func spread(values *columnar.Builder, places []int32, mayBeNull bool) *columnar.Vector {
	v := values.Vector()
	if columnar.Width(v.Type) > 0 {
		return columnar.Gather(v, fillHoles(slices.Clone(places)), nil)
	}
	filler := firstPlace(places)
	if v.Len < len(places) {
		least := math.MaxInt
		for row := 0; row < v.Len && least > 0; row++ {
			if n := sizeOf(v, row); n < least {
				least, filler = n, int32(row)
			}
		}
		if least > narrow && mayBeNull {
			filler = int32(v.Len)
			values.AppendNull()
			v = values.Vector()
		}
	}
	sel := slices.Clone(places)
	for row, at := range sel {
		if at == absent {
			sel[row] = filler
		}
	}
	return columnar.Gather(v, sel, nil)
}

func firstPlace(places []int32) int32 {
	return places[slices.IndexFunc(places, func(at int32) bool { return at != absent })]
}

// fillHoles gives each hole the place of the row before it, or of the first row. It returns places.
func fillHoles(places []int32) []int32 {
	filler := firstPlace(places)
	for row, at := range places {
		filler = at ^ (at^filler)&(at>>31) // A branch would be mispredicted at scattered holes.
		places[row] = filler
	}
	return places
}

// sizeOf is about the size of a value's variable-length parts.
func sizeOf(v *columnar.Vector, row int) (n int) {
	if v.Const {
		row = 0
	}
	switch {
	case v.IsNull(row):
	case coltype.LayoutOf(v.Type) == coltype.Bytes:
		n = len(v.BytesAt(row))
	case v.Type.ID() == arrow.LIST:
		for at, to := v.Elements(row); at < to; at++ {
			n += 4 + sizeOf(v.Children[0], at)
		}
	default:
		for _, field := range v.Children {
			n += sizeOf(field, row)
		}
	}
	return n
}

package lakescan

import (
	"context"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/assign"
	"skein/internal/files/lake"
	"skein/internal/files/parquetread"
	"skein/internal/files/source"
	"skein/internal/files/store"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// parquetFile is a Parquet file whose fields are matched with those of the table. It is safe
// for concurrent use.
type parquetFile struct {
	*parquetread.File
	url     string
	size    int64
	fields  []field
	columns []*match // by field
	starts  []int64  // the position of each row group's first row, and then the number of rows
}

// match says where a file has the values of a field.
type match struct {
	// at is the position among the stored columns or the parts of the stored parent. It is -1
	// if all rows have one value.
	at    int
	value rawValue
	// typ is the field's type with the leaves of the file, which a cast then promotes.
	typ     arrow.DataType
	changes bool     // the stored vector does not have the type typ
	parts   []*match // of a stored list or struct
}

// stat finds the current version of a file that the metadata names. It ignores the stated size,
// which is stale for the delete files of a table that Spark has moved.
func stat(ctx context.Context, s *store.Store, f lake.File) (source.File, error) {
	file, err := s.OpenFile(ctx, f.URL)
	if sqlstate.CodeOf(err) == sqlstate.UndefinedFile {
		return nil, sqlstate.New(sqlstate.UndefinedFile, "the table's metadata names %s, which does not exist", f.URL).
			WithHint("The files of an old snapshot may have been vacuumed or expired.")
	}
	return file, err
}

// openData opens a data file, and checks it against its layout.
func openData(ctx context.Context, s *store.Store, f lake.File, h *header, l *layout) (*parquetFile, error) {
	file, err := openParquet(ctx, s, f, h.Fields, h.ByID, l.Constants)
	if err == nil && f.Size > 0 && f.Size != file.size {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "%s has %d bytes, but the table's metadata says %d", f.URL, file.size, f.Size)
	}
	if err == nil && l.Rows >= 0 && l.Rows != file.rows() {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "%s has %d rows, but the table's metadata says %d", f.URL, file.rows(), l.Rows)
	}
	return file, err
}

func openParquet(ctx context.Context, s *store.Store, f lake.File, fields []field, byID bool, constants map[int32]rawValue) (*parquetFile, error) {
	bytes, err := stat(ctx, s, f)
	if err != nil {
		return nil, err
	}
	file, err := parquetread.Open(ctx, bytes)
	if err != nil {
		return nil, err
	}
	ids := file.Identities()
	if byID && !slices.ContainsFunc(ids, func(i parquetread.Identity) bool { return i.ID >= 0 }) &&
		!slices.ContainsFunc(fields, func(f field) bool { return len(f.Stored) > 0 }) {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "%s has no field ids, and the table has no name mapping", f.URL)
	}
	p := &parquetFile{File: file, url: f.URL, size: bytes.Size(), fields: fields, starts: []int64{0}}
	for _, g := range file.RowGroups() {
		p.starts = append(p.starts, p.rows()+g.Rows)
	}
	m := matcher{file: file, url: f.URL, byID: byID, constants: constants, top: true}
	p.columns, err = m.members(fields, file.Schema().Fields(), ids)
	return p, err
}

func (p *parquetFile) rows() int64 { return p.starts[len(p.starts)-1] }

// rowGroups returns the row groups with bounds for the table's fields.
func (p *parquetFile) rowGroups() []source.Part {
	groups := p.RowGroups()
	for i, g := range groups {
		bounds := make([]source.Bounds, len(p.columns))
		for c, m := range p.columns {
			if m.at < 0 {
				bounds[c] = constantBounds(&p.fields[c], m.value)
			} else {
				bounds[c] = g.Bounds[m.at]
				if m.changes && m.typ.ID() == arrow.TIMESTAMP && bounds[c].Range != nil {
					bounds[c].Range = floorToMicros(bounds[c].Range, m.typ)
				} else if m.changes || !arrow.TypeEqual(m.typ, p.fields[c].typ) {
					bounds[c].Range = nil
				}
			}
		}
		groups[i].Bounds = bounds
	}
	return groups
}

// matcher finds fields in one file.
type matcher struct {
	file      *parquetread.File
	url       string
	byID      bool
	constants map[int32]rawValue
	top       bool // the fields are columns
}

// members matches the columns, or the fields of a struct.
func (m matcher) members(fields []field, stored []arrow.Field, ids []parquetread.Identity) (all []*match, err error) {
	byID, byName, folded := map[int]int{}, map[string]int{}, map[string]int{}
	for i, f := range stored {
		if m.byID && ids[i].ID >= 0 {
			byID[ids[i].ID] = i
		} else {
			byName[f.Name], folded[strings.ToLower(f.Name)] = i, i
		}
	}
	for i := range fields {
		f := &fields[i]
		at, found := byID[int(f.ID)]
		for _, name := range f.Stored {
			if !found {
				at, found = byName[name]
			}
			if !found && !m.byID { // Delta's names ignore case.
				at, found = folded[strings.ToLower(name)]
			}
		}
		next := &match{at: -1, value: f.Default, typ: f.typ}
		if value, constant := m.constants[f.ID]; constant && (m.top || !found) {
			next.value = value
		} else if found {
			if next, err = m.field(f, at, stored[at].Type, ids[at]); err != nil {
				return nil, err
			}
		}
		all = append(all, next)
	}
	return all, nil
}

// field matches a field with the stored one at a position.
func (m matcher) field(f *field, at int, stored arrow.DataType, id parquetread.Identity) (_ *match, err error) {
	out := &match{at: at, typ: stored}
	m.top = false
	switch from, to := stored.ID(), f.typ.ID(); {
	case id.Untyped:
		return &match{at: -1, typ: f.typ}, nil
	case from == arrow.STRUCT && f.typ == catalog.JSON: // a variant
		out.typ, err = f.typ, m.file.ReadAsVariant(id)
	case from == arrow.STRUCT && to == from:
		out.parts, err = m.members(f.Children, stored.(*arrow.StructType).Fields(), id.Parts)
	case from == arrow.LIST && to == from:
		m.constants, out.parts = nil, make([]*match, 1)
		match := m.field
		if f.Kind == lake.Map {
			match = m.entry
		}
		out.parts[0], err = match(&f.Children[0], 0, coltype.Parts(stored)[0], id.Parts[0])
	case hasUnit(stored, arrow.Nanosecond) && hasUnit(f.typ, arrow.Microsecond):
		out.typ, out.changes = f.typ, true
	case arrow.TypeEqual(stored, f.typ), promotes(from, to):
	case (to == arrow.BINARY || to == arrow.STRING) && (coltype.LayoutOf(stored) == coltype.Bytes || from == arrow.FIXED_SIZE_BINARY && to == arrow.BINARY):
		out.typ, out.changes = f.typ, true
	default:
		err = m.mismatch(f, stored)
	}
	if err == nil && out.parts != nil {
		out.nest(f, stored)
	}
	return out, err
}

// entry matches the key and the value of a map by their positions.
func (m matcher) entry(f *field, at int, stored arrow.DataType, id parquetread.Identity) (_ *match, err error) {
	parts := coltype.Parts(stored)
	if stored.ID() != arrow.STRUCT || len(parts) != len(f.Children) {
		return nil, m.mismatch(f, stored)
	}
	out := &match{at: at, parts: make([]*match, len(parts))}
	for i, part := range parts {
		out.parts[i], err = m.field(&f.Children[i], i, part, id.Parts[i])
		if err != nil {
			return nil, err
		}
	}
	out.nest(f, stored)
	return out, nil
}

func (m matcher) mismatch(f *field, stored arrow.DataType) error {
	return sqlstate.New(sqlstate.DatatypeMismatch, "%s has the field %q as %s, but the table has it as %s", m.url, f.Name, catalog.TypeName(stored), catalog.TypeName(f.typ))
}

// nest completes the match of a list or a struct from those of its parts.
func (m *match) nest(f *field, stored arrow.DataType) {
	m.typ = coltype.MapParts(f.typ, func(i int, _ arrow.DataType) arrow.DataType { return m.parts[i].typ })
	m.changes = !arrow.TypeEqual(m.typ, stored)
	for i, part := range m.parts {
		m.changes = m.changes || part.changes || part.at != i
	}
}

// promotes reports whether a table may have widened one type to the other. The cast checks
// that each value is kept.
func promotes(from, to arrow.Type) bool {
	switch {
	case arrow.IsInteger(from):
		return arrow.IsInteger(to) || to == arrow.DECIMAL128 || to == arrow.FLOAT64
	case from == arrow.FLOAT32:
		return to == arrow.FLOAT64
	case from == arrow.DATE32, from == arrow.TIMESTAMP:
		return to == arrow.TIMESTAMP
	}
	return from == arrow.DECIMAL128 && to == from
}

// reshape gives a stored vector the type m.typ.
func (m *match) reshape(v *columnar.Vector) (*columnar.Vector, error) {
	if !m.changes {
		return v, nil
	}
	v, err := v.Flatten()
	if err != nil {
		return nil, err
	}
	if m.typ.ID() == arrow.TIMESTAMP {
		return floorToMicros(v, m.typ), nil
	}
	out := *v
	out.Type, out.Children = m.typ, nil
	if m.parts == nil {
		if width := columnar.Width(v.Type); width > 0 {
			out.Offsets = make([]int32, v.Len+1)
			for i := range out.Offsets {
				out.Offsets[i] = int32(i * width)
			}
		}
		return &out, columnar.CheckUTF8(&out)
	}
	for _, part := range m.parts {
		var child *columnar.Vector
		if part.at >= 0 {
			child, err = part.reshape(v.Children[part.at])
		} else if child, err = part.value.constant(part.typ); err == nil {
			child.Len = v.Children[0].Len
			child, err = child.Flatten()
		}
		if err != nil {
			return nil, err
		}
		out.Children = append(out.Children, child)
	}
	return &out, nil
}

// projection is the rows of a parquetFile with some of the table's columns.
type projection struct {
	source.Batches
	url     string
	outputs []output
	batch   columnar.Batch
}

type output struct {
	*match
	name     string
	input    int
	constant *columnar.Vector // nil if the file has the column
	cast     *assign.Cast     // nil if no leaf is promoted
}

// read returns the rows of some row groups, including the deleted ones.
func (p *parquetFile) read(ctx context.Context, groups, columns []int, parallelism int) (_ *projection, err error) {
	rows := &projection{url: p.url}
	var stored []int
	for _, c := range columns {
		f := &p.fields[c]
		out := output{match: p.columns[c], name: f.Name, input: len(stored)}
		if out.at < 0 {
			out.constant, err = out.value.constant(catalog.PhysicalType(f.typ))
		} else if stored = append(stored, out.at); !arrow.TypeEqual(out.typ, f.typ) {
			out.cast, err = assign.NewCast(f.Name, out.typ, f.typ, "UTC")
		}
		if err != nil {
			return nil, rows.failure(&out, err)
		}
		rows.outputs = append(rows.outputs, out)
	}
	rows.Batches, err = p.Read(ctx, groups, stored, parallelism)
	return rows, err
}

// Next implements source.Batches.
func (p *projection) Next() (*columnar.Batch, error) {
	in, err := p.Batches.Next()
	if in == nil {
		return nil, err
	}
	p.batch = columnar.Batch{Len: in.Len, Cols: p.batch.Cols[:0]}
	for i := range p.outputs {
		out := &p.outputs[i]
		var v *columnar.Vector
		if out.constant != nil {
			v = new(*out.constant)
			v.Len = in.Len
		} else if v, err = out.reshape(in.Cols[out.input]); err == nil && out.cast != nil {
			v, err = out.cast.Apply(v, nil)
		}
		if err != nil {
			return nil, p.failure(out, err)
		}
		p.batch.Cols = append(p.batch.Cols, v)
	}
	return &p.batch, nil
}

func (p *projection) failure(out *output, err error) error {
	return sqlstate.New(sqlstate.CodeOf(err), "%s, column %q: %w", p.url, out.name, err)
}

// each calls visit with all rows of some columns.
func (p *parquetFile) each(ctx context.Context, columns []int, visit func(*columnar.Batch) error) error {
	rows, err := p.read(ctx, upTo(len(p.starts)-1), columns, 1)
	if err != nil {
		return err
	}
	defer rows.Close()
	for {
		b, err := rows.Next()
		if b == nil {
			return err
		}
		if err := visit(b); err != nil {
			return err
		}
	}
}

func upTo(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

package patch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/wire"
	"skein/internal/types/rowid"
	"skein/storage/internal/encoding"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

const version = 1

// Patch describes a segment of changed columns. It is immutable.
type Patch struct {
	// Encoded is the form that Decode has read.
	Encoded []byte
	// Holes are the positions without a new row. It is nil if there are none.
	Holes manifest.Rows
	// Sources are the ids of the rows that the other positions replace.
	Sources rowid.Set

	rows    int
	ids     []manifest.IDRun // of all positions
	table   *catalog.Table   // has only the ids and types of its columns, and its key
	changed []bool           // by ordinal
	missing []*columnar.Vector
}

// encodeColumns returns the start of a patch's description. missing is ScanOptions.DefaultOf.
func encodeColumns(table *catalog.Table, changed []int, missing func(column int) *columnar.Vector) ([]byte, error) {
	b := binary.AppendUvarint([]byte{version}, uint64(len(table.Columns)))
	for i, c := range table.Columns {
		b = wire.AppendString(binary.AppendUvarint(b, uint64(table.ColumnID(i))), catalog.TypeDefinition(c.Type))
		if slices.Contains(changed, i) {
			b = append(b, 1)
			continue
		}
		var value []byte
		if v := missing(i); v != nil && v.Const {
			flat, err := v.Slice(0, 1).Flatten()
			if err == nil {
				encoder := encoding.Encoder{Format: encoding.Unblocked} // One value gains nothing from blocks.
				value, _, err = encoder.Encode(nil, flat)
			}
			if err != nil {
				return nil, fmt.Errorf("encoding the default of column %q: %w", c.Name, err)
			}
		}
		b = wire.AppendBytes(append(b, 0), value)
	}
	b = binary.AppendUvarint(b, uint64(len(table.PrimaryKey)))
	for _, c := range table.PrimaryKey {
		b = binary.AppendUvarint(b, uint64(c))
	}
	return b, nil
}

// appendRows completes a description. present has a bit for each row of the source.
func appendRows(b []byte, source *manifest.Entry, present []byte) []byte {
	runs := idRuns(source)
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(source.Meta.Rows)), uint64(len(runs)))
	var last manifest.IDRun
	for _, r := range runs {
		b, last = binary.AppendUvarint(binary.AppendUvarint(b, uint64(r.Row-last.Row)), r.ID-last.ID), r
	}
	return append(b, present...)
}

func idRuns(s *manifest.Entry) []manifest.IDRun {
	if s.RowIDs == nil {
		return []manifest.IDRun{{ID: s.FirstRow}}
	}
	return s.RowIDs.Runs()
}

// Decode reads a description. The result does not alias it.
func Decode(encoded []byte) (*Patch, error) {
	p := &Patch{Encoded: slices.Clone(encoded), table: &catalog.Table{}}
	r := wire.NewReader(p.Encoded)
	if v := r.Byte(); v != version {
		return nil, fmt.Errorf("%w: patch version %d, this release reads %d", wire.ErrVersion, v, version)
	}
	if err := p.readColumns(r); err != nil {
		return nil, err
	}
	if err := p.readRows(r); err != nil {
		return nil, err
	}
	return p, r.Done()
}

func (p *Patch) readColumns(r *wire.Reader) error {
	for range r.Count(uint64(r.Len())) {
		id := r.Count(math.MaxInt32)
		dt, err := catalog.ParseTypeDefinition(r.Text())
		if err != nil {
			return err
		}
		if id == 0 || p.table.ColumnByID(id) >= 0 {
			return fmt.Errorf("column id %d is not valid", id)
		}
		var missing *columnar.Vector
		changed := r.Byte() == 1
		if !changed {
			if missing, err = decodeMissing(catalog.Column{Type: dt}, r.Bytes()); err != nil {
				return fmt.Errorf("the default of column %d: %w", id, err)
			}
		}
		p.table.Columns = append(p.table.Columns, catalog.Column{ID: id, Name: fmt.Sprint("with id ", id), Type: dt})
		p.changed, p.missing = append(p.changed, changed), append(p.missing, missing)
	}
	for range r.Count(uint64(len(p.changed))) {
		c := r.Count(uint64(len(p.changed) - 1))
		if p.changed[c] {
			return errors.New("a key column is changed")
		}
		p.table.PrimaryKey = append(p.table.PrimaryKey, c)
	}
	return r.Err()
}

func decodeMissing(c catalog.Column, value []byte) (v *columnar.Vector, err error) {
	if len(value) == 0 {
		return nil, nil
	}
	if v, err = encoding.Decode(catalog.PhysicalType(c.Type), 1, value); err == nil {
		v, err = v.Flatten()
	}
	if err != nil {
		return nil, err
	}
	v.Const = true
	return v, nil
}

func (p *Patch) readRows(r *wire.Reader) error {
	p.rows = r.Count(segment.MaxRows)
	p.ids = make([]manifest.IDRun, r.Count(uint64(p.rows)))
	var last manifest.IDRun
	for i := range p.ids {
		rows, ids := uint32(r.Count(segment.MaxRows)), r.Uvarint()
		last = manifest.IDRun{Row: last.Row + rows, ID: last.ID + ids}
		if (i == 0) != (rows == 0) || int(last.Row) >= p.rows || ids < uint64(rows) || max(ids, last.ID) >= rowid.Locked-segment.MaxRows {
			return errors.New("the row ids do not ascend")
		}
		p.ids[i] = last
	}
	present := r.Take(uint64(columnar.BitmapBytes(p.rows)))
	if err := r.Err(); err != nil {
		return err
	}
	words := make([]uint64, (p.rows+63)/64+1) // The last one stays zero.
	copy(columnar.Bytes(words), present)
	if columnar.CountBits(present, p.rows) < p.rows {
		p.Holes = make(manifest.Rows, len(words)-1)
		for k := range p.Holes {
			p.Holes[k] = ^words[k] & lowBits(p.rows-64*k)
		}
	}
	var sources rowid.Collector
	for i, run := range p.ids {
		end := p.rows
		if i+1 < len(p.ids) {
			end = int(p.ids[i+1].Row)
		}
		for row := int(run.Row); row < end; row += 64 {
			word := words[row/64]>>(row%64) | words[row/64+1]<<(64-row%64)
			sources.AddWord(run.ID+uint64(row)-uint64(run.Row), word&lowBits(end-row))
		}
	}
	p.Sources = *sources.Set()
	if p.Sources.IsEmpty() {
		return errors.New("there are no rows")
	}
	return nil
}

// lowBits returns a word with the n lowest bits set, or all of them.
func lowBits(n int) uint64 { return 1<<min(n, 64) - 1 }

// Check returns an error unless the patch describes a segment of changed columns, and has a table's key.
// It accepts any version of the table.
func (p *Patch) Check(m *segment.Meta, table *catalog.Table) error {
	fits := m.Rows == p.rows && m.Key == nil && m.Derivable() && len(table.PrimaryKey) == len(p.table.PrimaryKey)
	for i := 0; fits && i < len(table.PrimaryKey); i++ {
		fits = table.ColumnID(table.PrimaryKey[i]) == p.table.ColumnID(p.table.PrimaryKey[i])
	}
	changed := 0
	for i, c := range p.table.Columns {
		if p.changed[i] {
			changed, fits = changed+1, fits && m.ColumnIndex(c.ID) >= 0
		}
	}
	if !fits || changed != len(m.Columns) {
		return fmt.Errorf("a patch of %d columns and %d rows does not fit table %s", len(m.Columns), m.Rows, table.QualifiedName())
	}
	return nil
}

// Table returns the columns that the patch was made for.
func (p *Patch) Table() *catalog.Table { return p.table }

package hashing

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// Grouper assigns dense group ids to rows by their key columns and remembers
// one row of key values per group. Null is a key value like any other.
type Grouper struct {
	cols  []int
	acct  *mem.Account
	coder *KeyEncoder
	table Table
	keys  *rowstore.Store // key columns, by group id
	// columns, if not nil, is used instead of coder and table.
	columns *columnTable

	ids, fresh, rows []int32
	picked           []*columnar.Vector
	cells            dictionaryCells
	settled          bool // the shape of the keys
}

// NewGrouper returns an empty Grouper for the key columns cols of schema.
func NewGrouper(schema *arrow.Schema, cols []int, acct *mem.Account) (*Grouper, error) {
	g := &Grouper{cols: cols, acct: acct}
	fields := make([]arrow.Field, len(cols))
	types := make([]arrow.DataType, len(cols))
	for i, c := range cols {
		fields[i] = schema.Field(c)
		types[i] = fields[i].Type
	}
	var err error
	if g.coder, err = NewKeyEncoder(cols, types, NewSeed()); err != nil {
		return nil, err
	}
	if g.keys, err = rowstore.New(arrow.NewSchema(fields, nil), acct); err != nil {
		return nil, err
	}
	g.table = newGroupTable(g.coder, acct)
	g.picked = make([]*columnar.Vector, len(cols))
	return g, nil
}

// KeyColumns returns the ordinals of the key columns in the input.
func (g *Grouper) KeyColumns() []int { return g.cols }

// Keys returns the key values, one row per group id.
func (g *Grouper) Keys() *rowstore.Store { return g.keys }

// Len returns the number of groups.
func (g *Grouper) Len() int { return g.keys.Len() }

// NewRows returns the rows of the last Assign that began a group.
func (g *Grouper) NewRows() []int32 { return g.rows }

// Reset removes all groups and releases their memory.
func (g *Grouper) Reset() {
	if g.columns != nil {
		g.columns.slots = mem.Free(g.acct, g.columns.slots)
	}
	g.table.Reset()
	g.keys.Free()
	g.coder.forgetStrings()
}

// Clear removes all groups and keeps their memory.
func (g *Grouper) Clear() {
	if g.columns != nil {
		clear(g.columns.slots)
	}
	g.table.clear()
	g.keys.Reset()
	g.coder.forgetMany()
}

// Assign returns the group id of every selected row, valid until the next call.
// reserve is called with the number of groups that the batch may bring, before
// any is added; when it or a reservation of the grouper itself fails, no group
// was added.
func (g *Grouper) Assign(b *columnar.Batch, reserve func(groups int) error) ([]int32, error) {
	g.pick(b)
	n := b.Rows()
	g.ids = vec.Resize(g.ids, n)
	if g.cells.load(g.picked, b.Sel, n) {
		probes := g.cells.probes
		found := vec.Resize(g.cells.found, len(probes))
		g.cells.found = found
		if err := g.upsert(b, probes, found, reserve); err != nil {
			return nil, err
		}
		g.cells.resolve(found, g.ids)
		return g.ids, nil
	}
	return g.ids, g.upsert(b, b.Sel, g.ids, reserve)
}

// Find returns the group id of every selected row, -1 for rows of no group,
// valid until the next call.
func (g *Grouper) Find(b *columnar.Batch) []int32 {
	g.ids = vec.Resize(g.ids, b.Rows())
	if g.columns != nil {
		g.pick(b)
		_ = g.columns.lookUp(g.picked, vec.Rows(b.Sel, b.Len), g.ids, false) // only inserts fail
		return g.ids
	}
	_ = g.coder.intern(b.Cols, b.Sel, b.Len, false) // looking up takes no memory
	g.coder.Encode(b.Cols, b.Sel, b.Len)
	g.table.Find(g.coder, g.ids)
	return g.ids
}

func (g *Grouper) pick(b *columnar.Batch) {
	for i, c := range g.cols {
		g.picked[i] = b.Cols[c]
	}
}

// settle chooses the table for wide keys by the first batch. Several keys whose strings
// have small dictionaries are interned, if they can then be packed.
func (g *Grouper) settle() {
	g.settled = true
	if g.coder.shape != bytesShape {
		return
	}
	if len(g.cols) > 1 && !slices.ContainsFunc(g.picked, func(v *columnar.Vector) bool {
		return columnar.Width(v.Type) == 0 && !v.Const && (v.Dict == nil || v.Dict.Len > rowstore.MaxDictionaryLen)
	}) {
		if coder := newInternedCoder(g.cols, g.coder.types, g.coder.seed, g.acct); coder != nil {
			g.coder, g.table = coder, newKeyTable(coder.shape, g.acct)
			return
		}
	}
	if comparesByColumn(g.coder.types) {
		g.columns = &columnTable{acct: g.acct, seed: g.coder.seed, keys: g.keys}
	}
}

func (g *Grouper) upsert(b *columnar.Batch, sel, ids []int32, reserve func(int) error) error {
	if !g.settled && b.Len > 0 {
		g.settle()
	}
	if err := g.reserveTable(b, sel, len(ids)); err != nil {
		return err
	}
	for i, c := range g.keys.Cols {
		if err := c.Reserve(g.picked[i], sel, len(ids)); err != nil {
			return err
		}
	}
	if err := reserve(g.Len() + len(ids)); err != nil {
		return err
	}
	if g.columns != nil {
		err := g.columns.lookUp(g.picked, vec.Rows(sel, b.Len), ids, true)
		g.rows = g.columns.fresh
		return err
	}
	g.fresh = g.table.Upsert(g.coder, ids, g.fresh[:0])
	g.rows = g.rows[:0]
	for _, i := range g.fresh {
		g.rows = append(g.rows, int32(vec.RowAt(sel, int(i))))
	}
	if len(g.rows) == 0 {
		return nil
	}
	return g.keys.Append(g.picked, g.rows, len(g.rows))
}

// reserveTable encodes the keys of n selected rows, and makes room for them in the table.
func (g *Grouper) reserveTable(b *columnar.Batch, sel []int32, n int) error {
	if g.columns != nil {
		return g.columns.reserve(n)
	}
	if err := g.coder.intern(b.Cols, sel, b.Len, true); err != nil {
		return err
	}
	g.coder.Encode(b.Cols, sel, b.Len)
	return g.table.Reserve(g.coder)
}

// Bounds of the shortcut for dictionary keys.
const (
	maxCells      = 4096
	minCellFactor = 4 // rows there must be per cell
)

// dictionaryCells is a shortcut for batches whose keys all have few possible
// values: dictionaries, booleans and constants. Every combination is a cell;
// only the first row of each cell is hashed and looked up.
type dictionaryCells struct {
	codes  []int32 // by row: its cell
	groups []int32 // by cell: its group, -1 while no row had it
	probes []int32 // first row of each cell that occurs
	places []int32 // cell of each probe
	found  []int32 // group of each probe
}

// load computes the cells of a batch, or returns false when the shortcut does
// not apply.
func (d *dictionaryCells) load(cols []*columnar.Vector, sel []int32, n int) bool {
	size := 1
	for _, v := range cols {
		switch {
		case v.Const:
		case v.Dict != nil:
			size *= v.Dict.Len + 1
		case v.Type.ID() == arrow.BOOL:
			size *= 3
		default:
			return false
		}
		if size > maxCells || size*minCellFactor > n {
			return false
		}
	}
	d.codes = vec.Resize(d.codes, n)
	clear(d.codes)
	stride := int32(1)
	for _, v := range cols {
		stride = d.addColumn(v, sel, stride)
	}
	d.groups = vec.Resize(d.groups, size)
	for i := range d.groups {
		d.groups[i] = -1
	}
	d.probes, d.places = d.probes[:0], d.places[:0]
	for i, cell := range d.codes {
		if d.groups[cell] < 0 {
			d.groups[cell] = 0
			d.probes = append(d.probes, int32(vec.RowAt(sel, i)))
			d.places = append(d.places, cell)
		}
	}
	return true
}

// addColumn adds a column's value times stride to the cells and returns the
// stride of the next column.
func (d *dictionaryCells) addColumn(v *columnar.Vector, sel []int32, stride int32) int32 {
	if v.Const {
		return stride
	}
	values := int32(2)
	if v.Dict != nil {
		values = int32(v.Dict.Len)
	}
	switch {
	case v.Valid != nil:
		for i := range d.codes {
			row := vec.RowAt(sel, i)
			code := values
			switch {
			case v.IsNull(row):
			case v.Dict != nil:
				code = v.Codes[row]
			default:
				code = int32(v.Data[row] & 1)
			}
			d.codes[i] += code * stride
		}
	case v.Dict == nil:
		for i := range d.codes {
			d.codes[i] += int32(v.Data[vec.RowAt(sel, i)]&1) * stride
		}
	case sel == nil:
		for i, code := range v.Codes[:len(d.codes)] {
			d.codes[i] += code * stride
		}
	default:
		for i, row := range sel[:len(d.codes)] {
			d.codes[i] += v.Codes[row] * stride
		}
	}
	return stride * (values + 1)
}

// resolve writes every row's group, given those of the probes.
func (d *dictionaryCells) resolve(found, ids []int32) {
	for i, cell := range d.places {
		d.groups[cell] = found[i]
	}
	for i, cell := range d.codes {
		ids[i] = d.groups[cell]
	}
}

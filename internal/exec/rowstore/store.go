package rowstore

import (
	"cmp"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/exec/mem"
	"skein/internal/exec/shorttext"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// Store is an append-only, columnar copy of rows. It holds, for example, the build side
// of a join or the input of a sort.
type Store struct {
	Cols []*Column // in schema order
	n    int
}

// New returns a store for rows of the given physical schema.
func New(schema *arrow.Schema, acct *mem.Account) (*Store, error) {
	s := &Store{Cols: make([]*Column, schema.NumFields())}
	for i, f := range schema.Fields() {
		c, err := NewColumn(f.Type, acct)
		if err != nil {
			return nil, err
		}
		s.Cols[i] = c
	}
	return s, nil
}

func (s *Store) Len() int { return s.n }

// Append copies the selected rows of cols; a nil sel stands for rows 0..n-1.
func (s *Store) Append(cols []*columnar.Vector, sel []int32, n int) error {
	if sel != nil {
		n = len(sel)
	}
	for i, c := range s.Cols {
		if err := c.Append(cols[i], sel, n); err != nil {
			return err
		}
	}
	s.n += n
	return nil
}

// CountRows records n rows that the caller appended column by column.
func (s *Store) CountRows(n int) { s.n += n }

// Gather fills out with the given rows of the store. out's vectors and buffers
// are reused when they are large enough.
func (s *Store) Gather(rows []int32, out []*columnar.Vector) {
	for i, c := range s.Cols {
		c.Gather(rows, out[i])
	}
}

// View fills out with rows [lo, hi), sharing the store's memory where it can.
func (s *Store) View(lo, hi int, out []*columnar.Vector) {
	for i, c := range s.Cols {
		c.View(lo, hi, out[i])
	}
}

// Reset removes all rows and keeps the memory.
func (s *Store) Reset() {
	s.n = 0
	for _, c := range s.Cols {
		c.Reset()
	}
}

// Truncate keeps the first n rows. It also undoes a failed Append.
func (s *Store) Truncate(n int) {
	s.n = n
	for _, c := range s.Cols {
		c.truncate(n)
	}
}

func (c *Column) truncate(n int) {
	if c.valid != nil {
		c.valid = c.valid[:min(len(c.valid), (n+7)/8)]
	}
	c.n = n
	if c.constant != nil {
		return
	}
	if c.width > 0 {
		c.fixed = c.fixed[:n*c.width]
		return
	}
	switch coltype.LayoutOf(c.typ) {
	case coltype.Struct:
		for _, k := range c.kids {
			k.truncate(n)
		}
	case coltype.List:
		c.ends = c.ends[:n]
		c.kids[0].truncate(int(c.startOf(n)))
	case coltype.Bytes:
		if c.dict != nil {
			c.dict.codes = c.dict.codes[:n]
			return
		}
		if c.inlines {
			c.short = c.short[:n]
			return
		}
		c.ends = c.ends[:n]
		c.data = c.data[:c.startOf(n)]
	}
}

// Free removes all rows and releases their memory.
func (s *Store) Free() {
	s.n = 0
	for _, c := range s.Cols {
		c.Free()
	}
}

// CloneEmpty returns an empty store for the same columns and account.
func (s *Store) CloneEmpty() *Store { return s.CloneEmptyIn(nil) }

// CloneEmptyIn is CloneEmpty with another account, unless acct is nil.
func (s *Store) CloneEmptyIn(acct *mem.Account) *Store {
	next := &Store{Cols: make([]*Column, len(s.Cols))}
	for i, c := range s.Cols {
		next.Cols[i] = c.successor(acct)
	}
	return next
}

func (c *Column) successor(acct *mem.Account) *Column {
	next := &Column{typ: c.typ, width: c.width, acct: cmp.Or(acct, c.acct), plain: c.plain, packs: c.packs, packed: c.packed, largeDicts: c.largeDicts}
	for _, k := range c.kids {
		next.kids = append(next.kids, k.successor(acct))
	}
	return next
}

// Presize allocates room for n rows in the fixed-width columns of an empty store.
func (s *Store) Presize(n int) error {
	for _, c := range s.Cols {
		if c.width == 0 {
			continue
		}
		var err error
		c.fixed, err = mem.Grow(c.acct, c.fixed, n*c.width)
		if err != nil {
			return err
		}
	}
	return nil
}

// Held returns the bytes that the store has reserved.
func (s *Store) Held() int64 {
	total := int64(0)
	for _, c := range s.Cols {
		total += c.held()
	}
	return total
}

func (c *Column) held() int64 {
	total := int64(cap(c.valid) + cap(c.fixed) + cap(c.data) + 8*cap(c.ends) + shorttext.Size*cap(c.short))
	if c.dict != nil {
		total += int64(4*cap(c.dict.codes)) + c.dict.bytes
	}
	for _, k := range c.kids {
		total += k.held()
	}
	return total
}

// Batch returns the stored rows as a batch that owns their memory; the store
// must not be used any more.
func (s *Store) Batch() *columnar.Batch {
	b := &columnar.Batch{Len: s.n, Cols: make([]*columnar.Vector, len(s.Cols))}
	for i, c := range s.Cols {
		b.Cols[i] = &columnar.Vector{Type: c.typ}
		if c.dict != nil {
			b.Cols[i].Len, b.Cols[i].Valid = c.n, c.valid
			b.Cols[i].Dict, b.Cols[i].Codes = c.dict.pool, c.dict.codes
			continue
		}
		if c.isText() && !c.inlines && len(c.data) <= math.MaxInt32 {
			offsets := make([]int32, c.n+1)
			for row, end := range c.ends {
				offsets[row+1] = int32(end)
			}
			*b.Cols[i] = columnar.Vector{Type: c.typ, Len: c.n, Valid: c.valid, Offsets: offsets, Data: c.data}
			continue
		}
		c.View(0, s.n, b.Cols[i])
	}
	return b
}

// Column is one column of a Store. Variable-length values have 64-bit offsets, so a
// column can exceed a vector's limit of 2 GiB. List elements and struct fields are child
// columns.
type Column struct {
	typ   arrow.DataType
	width int // bytes per value as it is kept, 0 for variable-length and nested types
	acct  *mem.Account
	n     int
	valid []byte // bitmap; nil while no null was appended
	fixed []byte
	ends  []int64 // of utf8, binary and list: end of value i
	data  []byte
	kids  []*Column
	dict  *dictColumn // of utf8 and binary, instead of ends and data
	plain bool        // never with a dictionary
	tmp   []int32
	lent  []byte // the texts of the last Lend, if they had to be copied

	inlines bool // without a dictionary, the strings are in short instead of ends and data
	short   []shorttext.Text

	largeDicts bool
	shared     *sharedDictionary // may be nil
	borrows    bool              // dict has the pool of shared

	packs  bool // integers are kept packed where that saves at least half
	packed columnar.Packing

	keepsConstant bool
	constant      *columnar.Vector // the value of all rows, instead of valid and fixed
}

// NewColumn returns an empty column. It fails for a type that cannot be stored.
func NewColumn(dt arrow.DataType, acct *mem.Account) (*Column, error) {
	c := &Column{typ: dt, width: columnar.Width(dt), acct: acct}
	if c.width > 0 {
		if !vec.SupportedWidth(c.width) {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "rows with a column of type %s cannot be kept in memory", dt)
		}
		return c, nil
	}
	var kids []arrow.DataType
	switch t := dt.(type) {
	case *arrow.StringType, *arrow.BinaryType, *coltype.JSONType, *coltype.EnumType, *coltype.NumericType, *coltype.PackedType:
	case *arrow.ListType:
		kids = append(kids, t.Elem())
	case *arrow.StructType:
		for _, f := range t.Fields() {
			kids = append(kids, f.Type)
		}
	case *arrow.NullType:
	default:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "rows with a column of type %s cannot be kept in memory", dt)
	}
	for _, k := range kids {
		kid, err := NewColumn(k, acct)
		if err != nil {
			return nil, err
		}
		kid.plain = true
		c.kids = append(c.kids, kid)
	}
	return c, nil
}

// Reset removes all values and keeps the memory.
func (c *Column) Reset() {
	c.n, c.fixed, c.ends, c.data, c.short = 0, c.fixed[:0], c.ends[:0], c.data[:0], c.short[:0]
	c.valid = mem.Free(c.acct, c.valid)
	if c.dict != nil {
		c.dict.codes = c.dict.codes[:0]
	}
	for _, k := range c.kids {
		k.Reset()
	}
}

// Free removes all values and releases their memory.
func (c *Column) Free() {
	c.n = 0
	c.valid, c.fixed = mem.Free(c.acct, c.valid), mem.Free(c.acct, c.fixed)
	c.ends, c.data, c.short = mem.Free(c.acct, c.ends), mem.Free(c.acct, c.data), mem.Free(c.acct, c.short)
	c.freeDict()
	for _, k := range c.kids {
		k.Free()
	}
}

func (c *Column) Len() int { return c.n }

// Type returns the physical type of the values.
func (c *Column) Type() arrow.DataType { return c.typ }

// Width returns the stored bytes per value, or 0 for variable-length and nested types.
func (c *Column) Width() int { return c.width }

// Valid returns the validity bitmap, or nil if no NULL was appended.
func (c *Column) Valid() []byte { return c.valid }

// Fixed returns the bytes of a fixed-width column, without copying them.
func (c *Column) Fixed() []byte { return c.fixed }

// Append copies n values of v: those at sel, or the first n when sel is nil.
func (c *Column) Append(v *columnar.Vector, sel []int32, n int) error {
	if n == 0 {
		return nil
	}
	if c.keepsConstant && (c.width > 0 || c.isText()) {
		if done, err := c.appendConstant(v, n); done || err != nil {
			return err
		}
	}
	if c.isText() {
		if err := c.prepareText(v, n); err != nil {
			return err
		}
	}
	if err := c.appendValidity(v, sel, n); err != nil {
		return err
	}
	var err error
	switch {
	case c.packs:
		err = c.appendPacked(v, sel, n)
	case c.width > 0:
		err = c.appendFixed(v, sel, n)
	case c.typ.ID() == arrow.LIST:
		err = c.appendList(v, sel, n)
	case c.typ.ID() == arrow.STRUCT:
		for i, k := range c.kids {
			if err = c.appendField(k, v, i, sel, n); err != nil {
				break
			}
		}
	case c.typ.ID() == arrow.NULL:
	case c.dict != nil:
		err = c.appendCodes(v, sel, n)
	case c.inlines:
		err = c.appendInline(v, sel, n)
	default:
		err = c.appendBytes(v, sel, n)
	}
	c.n += n
	return err
}

func (c *Column) isText() bool {
	return coltype.LayoutOf(c.typ) == coltype.Bytes
}

func (c *Column) appendValidity(v *columnar.Vector, sel []int32, n int) error {
	if c.valid == nil && !vec.MayHaveNulls(v) {
		return nil
	}
	if err := c.growValidity(n); err != nil {
		return err
	}
	switch {
	case v.Const && v.IsNull(0):
		c.valid[c.n>>3] &= 1<<(c.n&7) - 1
		clear(c.valid[c.n>>3+1:])
	case v.Const || v.Valid == nil:
		vec.FillBits(c.valid, c.n, c.n+n)
	case sel == nil:
		columnar.CopyBits(c.valid, c.n, v.Valid, 0, n)
	default:
		bitmap.Gather(c.valid, c.n, v.Valid, sel[:n])
	}
	return nil
}

// growValidity extends the bitmap by n unspecified bits.
func (c *Column) growValidity(n int) (err error) {
	need, fresh := (c.n+n+7)/8, c.valid == nil
	c.valid, err = mem.Grow(c.acct, c.valid, need-len(c.valid))
	if err != nil {
		return err
	}
	c.valid = c.valid[:need]
	if fresh {
		vec.FillBits(c.valid, 0, c.n)
	}
	return nil
}

func (c *Column) appendFixed(v *columnar.Vector, sel []int32, n int) error {
	old := len(c.fixed)
	var err error
	c.fixed, err = mem.Grow(c.acct, c.fixed, n*c.width)
	if err != nil {
		return err
	}
	c.fixed = c.fixed[:old+n*c.width]
	copyFixed(c.fixed[old:], v, sel, n, c.width)
	return nil
}

// copyFixed writes n values of v to dst, those at sel or the first n.
func copyFixed(dst []byte, v *columnar.Vector, sel []int32, n, width int) {
	switch width {
	case 1:
		copyTyped[uint8](dst, v, sel, n)
	case 2:
		copyTyped[uint16](dst, v, sel, n)
	case 4:
		copyTyped[uint32](dst, v, sel, n)
	case 8:
		copyTyped[uint64](dst, v, sel, n)
	case 16:
		copyTyped[vec.Word128](dst, v, sel, n)
	}
}

func copyTyped[T any](dst []byte, v *columnar.Vector, sel []int32, n int) {
	if n == 0 {
		return
	}
	out := vec.BytesAs[T](dst)[:n]
	src := columnar.Values[T](v)
	switch {
	case v.Const:
		for i := range out {
			out[i] = src[0]
		}
	case sel == nil:
		copy(out, src)
	default:
		out = out[:len(sel)]
		for i, row := range sel {
			out[i] = src[row]
		}
	}
}

func (c *Column) appendBytes(v *columnar.Vector, sel []int32, n int) error {
	var err error
	c.ends, err = mem.Grow(c.acct, c.ends, n)
	if err != nil {
		return err
	}
	scattered := sel != nil && v.Valid == nil && !v.Const && v.Dict == nil // as the rows of one partition are
	if scattered {
		return c.appendScattered(v, sel[:n])
	}
	if v.Dict != nil && v.Valid == nil && !v.Const {
		return c.appendEntries(v, vec.Rows(sel, n)[:n])
	}
	c.data, err = mem.Grow(c.acct, c.data, vec.SelectedBytes(v, sel, n))
	if err != nil {
		return err
	}
	text, data, ends := vec.TextOf(v), c.data, c.ends
	if sel == nil && v.Valid == nil && !v.Const && v.Dict == nil {
		shift := int64(len(data)) - int64(v.Offsets[0])
		for _, end := range v.Offsets[1 : n+1] {
			ends = append(ends, int64(end)+shift)
		}
		c.data, c.ends = append(data, v.Data[v.Offsets[0]:v.Offsets[n]]...), ends
		return nil
	}
	for i := range n {
		data = vec.AppendString(data, text.At(vec.RowAt(sel, i)))
		ends = append(ends, int64(len(data)))
	}
	c.data, c.ends = data, ends
	return nil
}

// appendEntries is appendScattered for a vector with a dictionary.
func (c *Column) appendEntries(v *columnar.Vector, rows []int32) (err error) {
	if len(c.data) == 0 {
		c.data, err = mem.Grow(c.acct, c.data, vec.SelectedBytes(v, rows, len(rows)))
	}
	var codes [512]int32
	for from := 0; from < len(rows) && err == nil; from += len(codes) {
		some := rows[from:min(from+len(codes), len(rows))]
		gather(codes[:], v.Codes, some)
		err = c.appendScattered(v.Dict, codes[:len(some)])
	}
	return err
}

// appendScattered is appendBytes for some rows of a plain vector without NULLs. c.ends has room for them. It adds up their
// lengths only if c.data is full.
func (c *Column) appendScattered(v *columnar.Vector, rows []int32) (err error) {
	data, added := c.data, c.ends[len(c.ends):][:len(rows)]
	for i := 0; i < len(rows); {
		value, copied := v.Data[v.Offsets[rows[i]]:v.Offsets[rows[i]+1]], 0
		if len(value) > cap(data)-len(data) {
			if data, err = mem.Grow(c.acct, data, vec.SelectedBytes(v, rows[i:], len(rows)-i)); err != nil {
				return err
			}
		}
		if len(value) <= shorttext.Size {
			data, copied = shorttext.Append(data, added[i:], v, rows[i:])
		}
		if copied == 0 {
			data, copied = appendLonger(data, added[i:], v, rows[i:])
		}
		i += copied
	}
	c.data, c.ends = data, c.ends[:len(c.ends)+len(rows)]
	return nil
}

// appendLonger is shorttext.Append for the first row, which must fit, and for those that follow while they are not short.
func appendLonger(data []byte, ends []int64, v *columnar.Vector, rows []int32) (_ []byte, copied int) {
	const fewBytes = 32 // Two moves copy so many.
	at, room, text, offsets := len(data), data[:cap(data)], v.Data, v.Offsets
	for i, row := range rows {
		value := text[offsets[row]:offsets[row+1]]
		switch n := len(value); {
		case i > 0 && (n <= shorttext.Size || n > len(room)-at):
			return room[:at], i
		case n > shorttext.Size && n <= fewBytes:
			first, last, out := [16]byte(value), [16]byte(value[n-16:]), room[at:at+n]
			*(*[16]byte)(out), *(*[16]byte)(out[n-16:]) = first, last
		default:
			copyString(room[at:], value)
		}
		at += len(value)
		ends[i] = int64(at)
	}
	return room[:at], len(rows)
}

func (c *Column) appendList(v *columnar.Vector, sel []int32, n int) error {
	var err error
	c.ends, err = mem.Grow(c.acct, c.ends, n)
	if err != nil {
		return err
	}
	elems := c.tmp[:0]
	end := int64(c.kids[0].n)
	for i := range n {
		row := vec.RowAt(sel, i)
		if !v.IsNull(row) {
			if v.Const {
				row = 0
			}
			for e := v.Offsets[row]; e < v.Offsets[row+1]; e++ {
				elems = append(elems, e)
			}
		}
		c.ends = append(c.ends, end+int64(len(elems)))
	}
	c.tmp = elems
	return c.kids[0].Append(v.Children[0], elems, len(elems))
}

func (c *Column) appendField(k *Column, v *columnar.Vector, field int, sel []int32, n int) error {
	child := v.Children[field]
	if !v.Const || child.Const {
		return k.Append(child, sel, n)
	}
	repeated := *child
	repeated.Const = true
	repeated.Len = v.Len
	return k.Append(&repeated, sel, n)
}

// BytesAt returns value i of a variable-length column, aliasing the store.
func (c *Column) BytesAt(i int) []byte {
	if c.dict != nil {
		if c.IsNull(i) {
			return nil
		}
		return c.dict.value(i)
	}
	if c.inlines {
		return c.short[i].Bytes()
	}
	return c.data[c.startOf(i):c.ends[i]]
}

func (c *Column) startOf(i int) int64 {
	if i == 0 {
		return 0
	}
	return c.ends[i-1]
}

// Reserve makes room to append n values of v, those at sel or the first n, so
// that the append cannot fail.
func (c *Column) Reserve(v *columnar.Vector, sel []int32, n int) error {
	var err error
	if c.valid != nil || vec.MayHaveNulls(v) {
		fresh := c.valid == nil
		c.valid, err = mem.Grow(c.acct, c.valid, (c.n+n+7)/8-len(c.valid))
		if err != nil {
			return err
		}
		if fresh {
			c.valid = c.valid[:(c.n+7)/8]
			vec.FillBits(c.valid, 0, c.n)
		}
	}
	if c.width > 0 {
		c.fixed, err = mem.Grow(c.acct, c.fixed, n*c.width)
		return err
	}
	if !c.isText() {
		return nil
	}
	if err = c.prepareText(v, n); err != nil {
		return err
	}
	if c.dict != nil {
		c.dict.codes, err = mem.Grow(c.acct, c.dict.codes, n)
		return err
	}
	if c.inlines && shorttext.AllShort(v, vec.Rows(sel, n)[:n]) {
		c.short, err = mem.Grow(c.acct, c.short, n)
		return err
	}
	if c.inlines {
		if err = c.expandText(); err != nil {
			return err
		}
	}
	c.ends, err = mem.Grow(c.acct, c.ends, n)
	if err != nil {
		return err
	}
	c.data, err = mem.Grow(c.acct, c.data, vec.SelectedBytes(v, sel, n))
	return err
}

// IsNull reports whether value i of the store is null.
func (c *Column) IsNull(i int) bool {
	return c.valid != nil && c.valid[i>>3]&(1<<(i&7)) == 0
}

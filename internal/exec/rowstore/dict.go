package rowstore

import (
	"bytes"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// dictColumn stores dictionary-encoded strings as codes into its own dictionary. Copying a row then moves four bytes,
// and the operators above can work on codes too.
type dictColumn struct {
	codes []int32 // by row; of nulls unspecified
	*dictionary
	translations map[*dictionary][]int32 // the codes here of all values of other dictionaries
}

// dictionary is the values of a dictColumn and of its successors.
type dictionary struct {
	pool    *columnar.Vector // the values; never changed, only replaced by a longer one
	known   map[string]int32 // by value: its code
	bytes   int64            // charged for pool and known
	longest int              // bytes of the longest value

	// The last dictionary seen, by content since operators reuse their memory,
	// and the codes of its values here, -1 for those that have none yet.
	offsets []int32
	data    []byte
	remap   []int32
}

// poolEntry is the bytes that a value of a column's own dictionary takes besides its own.
const poolEntry = 64

func smallDictionary(dict *columnar.Vector) bool {
	return dict.Len <= threshold.DictionaryEntries.Int() && len(dict.Data) <= threshold.PoolBytes.Int()
}

// KeepLargeDictionaries lets an empty store keep dictionaries of more entries. That pays if
// its rows are copied several times.
func (s *Store) KeepLargeDictionaries() {
	for _, c := range s.Cols {
		c.largeDicts = true
	}
}

// entries returns a limit on the entries of the column's dictionaries.
func (c *Column) entries(limit threshold.Size) int {
	if c.largeDicts {
		return limit.Int() * threshold.SortedDictionaryFactor.Int()
	}
	return limit.Int()
}

func (c *Column) fits(dict *columnar.Vector) bool {
	return dict.Len <= c.entries(threshold.DictionaryEntries) && len(dict.Data) <= threshold.PoolBytes.Int()
}

func newDictColumn(dt arrow.DataType) *dictColumn {
	return &dictColumn{dictionary: &dictionary{pool: &columnar.Vector{Type: dt, Offsets: []int32{0}}, known: map[string]int32{}}}
}

// takes reports whether n rows of v can be stored as codes.
func (c *Column) takes(v *columnar.Vector, n int) bool {
	switch d, most := c.dict, c.entries(threshold.PoolEntries); {
	case v.Dict != nil:
		return c.fits(v.Dict) && len(d.pool.Data) <= threshold.PoolBytes.Int() && d.pool.Len+min(n, v.Dict.Len) <= most
	case v.Const:
		return d.pool.Len < most && len(d.pool.Data) <= threshold.PoolBytes.Int()
	}
	return false
}

// prepareText decides, before n rows of v are stored, whether the column keeps
// codes or bytes. It fails when there is no memory to turn one into the other,
// and has then changed nothing.
func (c *Column) prepareText(v *columnar.Vector, n int) error {
	if c.shared != nil {
		if err := c.prepareShared(v); err != nil || c.borrows {
			return err
		}
	}
	if c.dict == nil {
		constant := c.keepsConstant && v.Const && v.Dict == nil && len(v.Data) <= vec.ShortValue
		if c.n == 0 && !c.plain && (constant || v.Dict != nil && c.fits(v.Dict)) {
			c.dict = newDictColumn(c.typ)
		}
		return nil
	}
	if c.takes(v, n) {
		return nil
	}
	return c.expandText()
}

// expandText replaces codes or inline strings by the bytes of their values.
func (c *Column) expandText() error {
	size := 0
	for i := range c.n {
		if !c.IsNull(i) {
			size += len(c.BytesAt(i))
		}
	}
	ends, err := mem.Grow[int64](c.acct, nil, c.n)
	if err != nil {
		return err
	}
	data, err := mem.Grow[byte](c.acct, nil, size)
	if err != nil {
		mem.Free(c.acct, ends)
		return err
	}
	for i := range c.n {
		if !c.IsNull(i) {
			data = append(data, c.BytesAt(i)...)
		}
		ends = append(ends, int64(len(data)))
	}
	c.plain = c.plain || c.dict != nil
	c.freeDict()
	c.short, c.inlines = mem.Free(c.acct, c.short), false
	mem.Free(c.acct, c.ends) // of rows before a Reset
	mem.Free(c.acct, c.data)
	c.ends, c.data = ends, data
	return nil
}

func (c *Column) freeDict() {
	if c.dict == nil {
		return
	}
	mem.Free(c.acct, c.dict.codes)
	c.acct.Release(c.dict.bytes)
	c.dict.bytes, c.dict, c.borrows = 0, nil, false
}

// value is the value of row i, which is not null.
func (d *dictColumn) value(i int) []byte { return d.pool.BytesAt(int(d.codes[i])) }

// EncodeDictionaries dictionary-encodes the text columns of a small store. That makes
// its rows cheaper to copy.
func (s *Store) EncodeDictionaries() error {
	if s.n == 0 || s.n > threshold.DictionaryEntries.Int() {
		return nil
	}
	for _, c := range s.Cols {
		if !c.isText() || c.dict != nil || c.RangeBytes(0, c.n) > threshold.PoolBytes.Int() {
			continue
		}
		d := newDictColumn(c.typ)
		var err error
		d.codes, err = mem.Grow[int32](c.acct, nil, c.n)
		if err != nil {
			return err
		}
		for i := range c.n {
			code := int32(0)
			if !c.IsNull(i) {
				code = d.code(c.BytesAt(i), c.acct)
			}
			d.codes = append(d.codes, code)
		}
		c.ends, c.data, c.short = mem.Free(c.acct, c.ends), mem.Free(c.acct, c.data), mem.Free(c.acct, c.short)
		c.dict = d
	}
	return nil
}

// code returns the code of a value, and adds the value to the dictionary if necessary.
func (d *dictColumn) code(value []byte, acct *mem.Account) int32 {
	if code, ok := d.known[string(value)]; ok {
		return code
	}
	longer := *d.pool
	longer.Data = append(longer.Data, value...)
	longer.Offsets = append(longer.Offsets, int32(len(longer.Data)))
	longer.Len++
	d.pool, d.longest = &longer, max(d.longest, len(value))
	code := int32(longer.Len - 1)
	d.known[string(value)] = code
	size := int64(poolEntry + 2*len(value))
	mem.Charge(acct, size) // the pool is bounded, so it is not worth a failure
	d.bytes += size
	return code
}

// load points remap at a new dictionary.
func (d *dictionary) load(dict *columnar.Vector) {
	if slices.Equal(d.offsets, dict.Offsets[:dict.Len+1]) && bytes.Equal(d.data, dict.Data) {
		return
	}
	d.offsets, d.data = append(d.offsets[:0], dict.Offsets[:dict.Len+1]...), append(d.data[:0], dict.Data...)
	d.remap = vec.Resize(d.remap, dict.Len)
	vec.FillMissing(d.remap, dict.Len)
}

// appendCodes stores n rows of v, those at sel or the first n.
func (c *Column) appendCodes(v *columnar.Vector, sel []int32, n int) error {
	d := c.dict
	var err error
	d.codes, err = mem.Grow(c.acct, d.codes, n)
	if err != nil {
		return err
	}
	if v.Const {
		code := int32(0)
		if !v.IsNull(0) {
			code = d.code(v.BytesAt(0), c.acct)
		}
		for range n {
			d.codes = append(d.codes, code)
		}
		return nil
	}
	if c.borrows {
		d.codes = d.codes[:len(d.codes)+n]
		gather(d.codes[len(d.codes)-n:], v.Codes, vec.Rows(sel, n)[:n])
		return nil
	}
	d.load(v.Dict)
	for rows := vec.Rows(sel, n)[:n]; ; {
		if rows = rows[d.appendKnown(v, rows):]; len(rows) == 0 {
			return nil
		}
		from := v.Codes[rows[0]]
		d.remap[from] = d.code(v.Dict.BytesAt(int(from)), c.acct)
	}
}

// appendKnown appends the codes of rows up to the first one that remap lacks, and returns their number.
func (d *dictColumn) appendKnown(v *columnar.Vector, rows []int32) int {
	out, codes, valid, remap, n := d.codes[len(d.codes):][:len(rows)], v.Codes, v.Valid, d.remap, len(rows)
	for i, row := range rows {
		code := int32(0)
		if valid == nil || bitmap.At(valid, row) != 0 {
			code = remap[codes[row]]
		}
		out[i] = code
		if code < 0 {
			n = i
			break
		}
	}
	d.codes = d.codes[:len(d.codes)+n]
	return n
}

// gatherCodes fills out, whose buffer for codes is reused.
func (d *dictColumn) gatherCodes(rows, buffer []int32, out *columnar.Vector) {
	out.Dict, out.Codes = d.pool, vec.Resize(buffer, len(rows))
	gather(out.Codes, d.codes, rows)
}

// DisableDictionaries makes an empty store keep all text values without a dictionary.
func (s *Store) DisableDictionaries() {
	for _, c := range s.Cols {
		c.plain = true
	}
}

// HasDictionary reports whether the column keeps its strings as codes.
func (c *Column) HasDictionary() bool { return c.dict != nil }

// Dictionary returns the distinct strings and the code of each row, or nil if the column keeps no
// codes. The vector never changes. A NULL has any code, which is 0 if the dictionary is empty.
func (c *Column) Dictionary() (*columnar.Vector, []int32) {
	if c.dict == nil {
		return nil, nil
	}
	return c.dict.pool, c.dict.codes
}

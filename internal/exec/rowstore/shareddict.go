package rowstore

import (
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// SharedDictionaries are the dictionaries of many stores of one schema, such as the messages of an exchange. A value is
// then looked up once, and not once for each store. They only grow, so a code stays valid. They are safe for concurrent use.
type SharedDictionaries struct {
	mu   sync.Mutex // guards acct and each column's values
	acct *mem.Account
	cols []sharedDictionary
}

type sharedDictionary struct {
	values *dictColumn                // nil before the first use
	latest atomic.Pointer[dictionary] // an immutable view of values, with only pool and longest
}

// NewSharedDictionaries returns empty dictionaries for some columns. They charge acct.
func NewSharedDictionaries(columns int, acct *mem.Account) *SharedDictionaries {
	return &SharedDictionaries{acct: acct, cols: make([]sharedDictionary, columns)}
}

// Share lets an empty store keep the codes of a Recoder's batches as they are.
func (s *Store) Share(d *SharedDictionaries) {
	for i, c := range s.Cols {
		c.shared = &d.cols[i]
	}
}

// of returns the latest view if a vector has codes of this dictionary, and otherwise nil. All views share their offsets.
func (d *sharedDictionary) of(v *columnar.Vector) *dictionary {
	latest := d.latest.Load()
	if latest == nil || v.Dict == nil || unsafe.SliceData(v.Dict.Offsets) != unsafe.SliceData(latest.pool.Offsets) {
		return nil
	}
	return latest
}

// prepareShared is prepareText for a column with a shared dictionary. It sets c.borrows if the codes of v can be copied.
func (c *Column) prepareShared(v *columnar.Vector) error {
	switch latest := c.shared.of(v); {
	case latest != nil && (c.borrows || c.n == 0):
		if !c.borrows {
			c.freeDict()
			c.dict, c.borrows = &dictColumn{dictionary: &dictionary{}}, true
		}
		c.dict.pool, c.dict.longest = latest.pool, latest.longest
	case c.borrows:
		if err := c.expandText(); err != nil {
			return err
		}
		c.plain = false // Once it is empty, the column may have a dictionary of its own.
	}
	return nil
}

// Recoder translates the batches of one goroutine to SharedDictionaries.
type Recoder struct {
	shared *SharedDictionaries
	cols   []recodedColumn
	out    columnar.Batch
}

type recodedColumn struct {
	source dictionary // has only the last dictionary seen, and its remap
	out    columnar.Vector
	full   bool // the shared dictionary had no room for a value
}

// NewRecoder returns a Recoder for d.
func (d *SharedDictionaries) NewRecoder() *Recoder {
	return &Recoder{shared: d, cols: make([]recodedColumn, len(d.cols))}
}

// Recode returns a batch with the same selected rows, which is valid until the next call. A column with too many values
// stays as it is.
func (r *Recoder) Recode(b *columnar.Batch) *columnar.Batch {
	r.out = columnar.Batch{Cols: append(r.out.Cols[:0], b.Cols...), Sel: b.Sel, Len: b.Len}
	for i := range r.cols {
		c, v := &r.cols[i], b.Cols[i]
		if c.full || v.Dict == nil || v.Const || !smallDictionary(v.Dict) {
			continue
		}
		c.source.load(v.Dict)
		c.out = columnar.Vector{Type: v.Type, Len: v.Len, Valid: v.Valid, Codes: vec.Resize(c.out.Codes, v.Len)}
		rows, shared := vec.Rows(b.Sel, b.Len), &r.shared.cols[i]
		if !c.translate(v, rows) || shared.latest.Load() == nil {
			c.full = !r.shared.add(shared, v, rows, c.source.remap)
			if c.full {
				continue
			}
			c.translate(v, rows)
		}
		c.out.Dict, r.out.Cols[i] = shared.latest.Load().pool, &c.out
	}
	return &r.out
}

// translate sets the codes of some rows, and reports whether all their values were known.
func (c *recodedColumn) translate(v *columnar.Vector, rows []int32) bool {
	out, codes, valid, remap := c.out.Codes, v.Codes, v.Valid, c.source.remap
	for _, row := range rows {
		code := int32(0)
		if valid == nil || bitmap.At(valid, row) != 0 {
			code = remap[codes[row]]
		}
		out[row] = code
		if code < 0 {
			return false
		}
	}
	return true
}

// add completes remap for some rows. It returns false if the dictionary would no longer be small, because the receivers
// of the rows would then decode it.
func (d *SharedDictionaries) add(to *sharedDictionary, v *columnar.Vector, rows, remap []int32) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if to.values == nil {
		to.values = newDictColumn(v.Type)
		to.values.pool.Offsets = make([]int32, 1, threshold.DictionaryEntries.Int()+1) // A small dictionary never outgrows them.
	}
	for _, row := range rows {
		if from := v.Codes[row]; !v.IsNull(int(row)) && remap[from] < 0 && smallDictionary(to.values.pool) {
			remap[from] = to.values.code(v.Dict.BytesAt(int(from)), d.acct)
		}
	}
	pool := *to.values.pool
	if !smallDictionary(&pool) {
		return false
	}
	pool.Data = slices.Clip(pool.Data) // Readers copy whole words up to the capacity.
	to.latest.Store(&dictionary{pool: &pool, longest: to.values.longest})
	return true
}

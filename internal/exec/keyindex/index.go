package keyindex

import (
	"context"
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/fastpath"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/planner"
)

// Keys are the key columns of stored rows. An index reads them for as long as it is used.
type Keys struct {
	Cols []*rowstore.Column
	// NullSafe says by column whether NULL equals NULL. Otherwise a row with a NULL has no key.
	NullSafe []bool
	// OnlyPresence says that lookups only test whether a key exists. Only the sign of an id is then meaningful.
	OnlyPresence bool
	Seed         hashing.Seed
}

// Index gives each key an id. Several goroutines may search it, each with its own Finder. Its
// memory belongs to the account that built it.
type Index struct {
	// KeyOf has the id of each row, or -1 for a row without a key. The caller may free it. It is nil
	// with Keys.OnlyPresence, and if keys are unique: the id of a key is then its row.
	KeyOf []int32
	// IDs is above every id in KeyOf. Some smaller ids may have no rows.
	IDs int

	keys    Keys
	packing packing
	packed  bool // lookups go by code, and not by hash
	direct  *directTable
	hashed  *hashTable
}

// Integers reports whether all keys are integers. Build always suits those.
func (k *Keys) Integers() bool {
	return !slices.ContainsFunc(k.Cols, func(c *rowstore.Column) bool { return !planner.HasKeySets(c.Type()) })
}

// Comparable reports whether keys are equal exactly if their bytes are, and several goroutines may
// compare them. Build requires that.
func (k *Keys) Comparable() bool {
	return !slices.ContainsFunc(k.Cols, func(c *rowstore.Column) bool {
		if coltype.IsPacked(c.Type()) {
			return c.HasDictionary()
		}
		switch c.Type().ID() {
		case arrow.STRING, arrow.BINARY:
			return c.HasDictionary()
		case arrow.BOOL, arrow.DECIMAL128, arrow.FIXED_SIZE_BINARY:
			return false
		}
		return !planner.HasKeySets(c.Type())
	})
}

// errCollision aborts a build in which two different keys have the same tag.
var errCollision = errors.New("two keys have one tag")

// Build indexes one or more rows, using up to cores goroutines. In rare cases, such as a hash collision, it returns nil
// and holds no memory.
func Build(ctx context.Context, keys Keys, cores int, acct *mem.Account) (*Index, error) {
	x := &Index{keys: keys}
	b := &builder{index: x, rows: keys.Cols[0].Len(), acct: acct}
	x.packing, x.packed = newPacking(keys.Cols, keys.NullSafe)
	direct := x.packed && (fitsArray(x.packing.span, b.rows) || fitsBitmap(x.packing.span, b.rows))
	if !direct {
		x.packed = x.packed && fitsSlot(x.packing.span, b.rows)
	}
	if !x.packed && len(keys.Cols) == 1 && keys.NullSafe[0] && keys.Cols[0].Valid() != nil {
		return nil, nil // such a NULL has no hash
	}
	if b.rows < threshold.ParallelBuildRows.Int() {
		cores = 1
	}
	for range max(1, cores) {
		b.readers = append(b.readers, newReader(x))
	}
	var err error
	if x.packed && !direct {
		if direct, err = b.closeGaps(ctx); err != nil {
			return nil, err
		}
	}
	if direct {
		mem.NotePath(acct, fastpath.ArrayJoin)
		err = b.buildDirect(ctx)
	} else if err = b.buildHashed(ctx); errors.Is(err, errCollision) {
		mem.Free(acct, x.KeyOf)
		mem.Free(acct, x.hashed.memory)
		return nil, nil
	}
	return x, err
}

// Bitmap returns the values of a single key: bit i stands for low+i. It is nil if the index has none,
// or is nil itself.
func (x *Index) Bitmap() (low int64, words []uint64) {
	if x == nil || x.direct == nil || !x.packing.plain() {
		return 0, nil
	}
	return x.packing.fields[0].low, x.direct.present
}

// ComparesColumns reports whether lookups read the stored columns.
func (x *Index) ComparesColumns() bool { return !x.packed }

// Finder looks up batches of keys. It serves one goroutine.
type Finder struct {
	index  *Index
	hasher hashing.RowHasher // of keys that are not packed
	codes  []uint64
	homes  []int32

	found, foundIDs, foundRows []int32 // scratch of compare
	differs                    []bool
}

func (x *Index) NewFinder() *Finder { return &Finder{index: x} }

// Find writes the id of each selected row's key to ids, or -1 if no stored row has that key. A nil
// sel stands for the first len(ids) rows. Only null-safe keys may be NULL in those rows.
func (f *Finder) Find(keys []*columnar.Vector, sel, ids []int32) {
	x := f.index
	if v := keys[0]; x.direct != nil && x.packing.plain() && sel == nil && !v.Const && (v.Valid == nil || !x.keys.NullSafe[0]) {
		switch low := uint64(x.packing.fields[0].low); columnar.Width(v.Type) {
		case 4:
			findDirect(x.direct, columnar.Values[int32](v), low, ids)
			return
		case 8:
			findDirect(x.direct, columnar.Values[int64](v), low, ids)
			return
		}
	}
	f.encode(keys, sel, len(ids))
	if x.direct != nil {
		findDirect(x.direct, f.codes, 0, ids)
		return
	}
	x.hashed.Find(ids, f.codes, f.homes)
	if !x.packed {
		f.compare(keys, vec.Rows(sel, len(ids)), ids)
	}
}

// encode sets the codes of n rows. For a hash table, it turns them into tags and home buckets.
func (f *Finder) encode(keys []*columnar.Vector, sel []int32, n int) {
	x := f.index
	f.codes = vec.Resize(f.codes, n)
	if x.packed {
		x.packing.encode(f.codes, keys, sel)
	}
	if x.hashed == nil {
		return
	}
	f.homes = vec.Resize(f.homes, n)
	if x.packed {
		x.hashed.placeCodes(f.codes, f.homes, x.packing.span)
	} else {
		x.hashed.placeHashes(f.codes, f.homes, f.hasher.Hash(keys, vec.Rows(sel, n)[:n]))
	}
}

type builder struct {
	index   *Index
	rows    int
	acct    *mem.Account
	readers []*reader // one for each core
}

// reader passes over a share of the stored rows.
type reader struct {
	*Finder
	number int
	strict []int
	// The current piece: its columns, and the rows with keys, counted from its start and from that of the store.
	from       int
	cols       []*columnar.Vector
	sel, rows  []int32
	ids        []int32
	keyed      int // rows with keys in this pass
	views      []columnar.Vector
	copies     []columnar.Vector
	selScratch []int32
}

func newReader(x *Index) *reader {
	n := len(x.keys.Cols)
	r := &reader{Finder: x.NewFinder(), cols: make([]*columnar.Vector, n), views: make([]columnar.Vector, n), copies: make([]columnar.Vector, n)}
	for i, nullSafe := range x.keys.NullSafe {
		if !nullSafe {
			r.strict = append(r.strict, i)
		}
	}
	return r
}

// each encodes the keys of all rows piece by piece, and calls visit after each piece. It uses so
// many readers, which run in parallel. It returns the number of rows with keys.
func (b *builder) each(ctx context.Context, readers int, visit func(*reader) error) (keyed int, err error) {
	pass := func(ctx context.Context, i int) error {
		r := b.readers[i]
		r.number, r.keyed = i, 0
		border := func(i int) int { return min(b.rows, (b.rows*i/readers+7)&^7) }
		for from, end := border(i), border(i+1); from < end; {
			if err := execerr.Canceled(ctx); err != nil {
				return err
			}
			to := rowstore.BatchEnd(b.index.keys.Cols, from, end)
			if r.read(from, to); len(r.rows) > 0 {
				if err := visit(r); err != nil {
					return err
				}
			}
			from = to
		}
		return nil
	}
	if readers == 1 {
		err = pass(ctx, 0)
	} else {
		err = operator.RunParallel(ctx, "building a join", readers, pass)
	}
	for _, r := range b.readers[:readers] {
		keyed += r.keyed
	}
	return keyed, err
}

// read makes the stored rows [from, to) the current piece.
func (r *reader) read(from, to int) {
	r.from, r.rows = from, vec.Resize(r.rows, to-from)
	for i := range r.rows {
		r.rows[i] = int32(from + i)
	}
	for i, c := range r.index.keys.Cols {
		r.cols[i] = &r.views[i]
		if c.Width() > 0 && (c.Valid() == nil || from&7 == 0) {
			c.View(from, to, r.cols[i])
		} else { // a view would use the scratch memory of the shared column
			r.cols[i] = &r.copies[i]
			c.Gather(r.rows, r.cols[i])
		}
	}
	r.sel = vec.SelectNonNull(r.cols, r.strict, nil, to-from, &r.selScratch)
	if r.sel != nil {
		r.rows = r.rows[:len(r.sel)]
		for i, row := range r.sel {
			r.rows[i] = int32(from) + row
		}
	}
	r.keyed += len(r.rows)
	if len(r.rows) > 0 {
		r.ids = vec.Resize(r.ids, len(r.rows))
		r.encode(r.cols, r.sel, len(r.rows))
	}
}

// makeKeyOf allocates Index.KeyOf, in which the rows without a key are marked already.
func (b *builder) makeKeyOf() (err error) {
	x := b.index
	x.KeyOf, err = mem.Uncleared[int32](b.acct, b.rows)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(x.keys.Cols, func(c *rowstore.Column) bool { return c.Valid() != nil }) {
		vec.FillMissing(x.KeyOf, b.rows)
	}
	return nil
}

// storeIDs copies the ids of the current piece to Index.KeyOf.
func (r *reader) storeIDs() {
	keyOf := r.index.KeyOf
	if r.sel == nil {
		copy(keyOf[r.from:], r.ids)
		return
	}
	for i, row := range r.rows {
		keyOf[row] = r.ids[i]
	}
}

// allocateShared is allocate, with the zeros written by all readers.
func allocateShared[T any](ctx context.Context, b *builder, n int) ([]T, error) {
	cores := len(b.readers)
	if cores == 1 {
		return allocate[T](b.acct, n)
	}
	s, err := mem.Uncleared[T](b.acct, n)
	if err != nil {
		return nil, err
	}
	return s, operator.RunParallel(ctx, "building a join", cores, func(_ context.Context, i int) error {
		return mem.InChunks(b.acct, s[n*i/cores:n*(i+1)/cores], func(_ int, piece []T) { clear(piece) })
	})
}

// allocate returns n zeros.
func allocate[T any](acct *mem.Account, n int) ([]T, error) {
	s, err := mem.Grow[T](acct, nil, n)
	if err != nil {
		return nil, err
	}
	return s[:n], nil
}

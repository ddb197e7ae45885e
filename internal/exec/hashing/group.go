package hashing

import (
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/fastpath"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// Grouper assigns dense group ids to rows by their key columns and remembers
// one row of key values per group. Null is a key value like any other.
//
// The new groups of a batch get the next ids in any order: a row whose hash collides gets
// its id after later rows. So an id does not tell whether a row is the first of its group.
// NewRows does.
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
	cells            cellCache
	found            []int32 // the groups of the cells' probes, or of the heads of runs or repeats
	runs             runFinder
	repeats          repeatFinder
	hashed           int      // rows that were looked up
	lookedUp         int      // those of the last batch
	hadMany          bool     // the groups have outgrown a small dictionary, perhaps before a Clear
	skipsTable       bool     // see SkipTable
	tableChosen      bool     // chooseTable has run
	given            []uint32 // the hashes of AssignHashed
}

// NewGrouper returns an empty Grouper for the key columns cols of schema.
func NewGrouper(schema *arrow.Schema, cols []int, acct *mem.Account) (*Grouper, error) {
	g := &Grouper{cols: cols, acct: acct, cells: cellCache{acct: acct}}
	fields := make([]arrow.Field, len(cols))
	types := make([]arrow.DataType, len(cols))
	for i, c := range cols {
		fields[i] = schema.Field(c)
		types[i] = fields[i].Type
	}
	var err error
	g.coder, err = NewKeyEncoder(cols, types, NewSeed())
	if err != nil {
		return nil, err
	}
	g.keys, err = rowstore.New(arrow.NewSchema(fields, nil), acct)
	if err != nil {
		return nil, err
	}
	g.keys.InlineStrings()
	g.table = newGroupTable(g.coder, acct)
	g.picked = make([]*columnar.Vector, len(cols))
	return g, nil
}

// KeyColumns returns the ordinals of the key columns in the input.
func (g *Grouper) KeyColumns() []int { return g.cols }

// Keys returns the key values, one row per group id.
func (g *Grouper) Keys() *rowstore.Store { return g.keys }

func (g *Grouper) Len() int { return g.keys.Len() }

// NewRows returns the first row of each group that the last Assign added, in ascending order.
// It is valid until the next call of Assign or Find.
func (g *Grouper) NewRows() []int32 { return g.rows }

// LookedUp returns the rows of the last Assign that no shortcut has spared the hash table.
func (g *Grouper) LookedUp() int { return g.lookedUp }

// TableFindsFew reports whether nearly all rows that were hashed since the last Clear have created a group.
func (g *Grouper) TableFindsFew() bool { return !g.coder.unhashed && 8*g.Len() >= 7*g.hashed }

// SkipTable makes an empty Grouper match rows only by its shortcuts, until its groups are removed. Several groups may then
// have the same key, and Find must not be called.
func (g *Grouper) SkipTable() { g.skipsTable = true }

// Reset removes all groups and releases their memory.
func (g *Grouper) Reset() {
	if g.columns != nil {
		g.columns.slots = mem.Free(g.acct, g.columns.slots)
	}
	g.hashed, g.skipsTable = 0, false
	g.cells.invalidate()
	g.table.Reset()
	g.keys.Free()
	g.coder.resetInterners()
}

// Clear removes all groups and keeps their memory.
func (g *Grouper) Clear() {
	if !g.skipsTable {
		if g.columns != nil {
			clear(g.columns.slots)
		}
		g.table.clear()
	}
	g.hashed, g.skipsTable = 0, false
	g.cells.invalidate()
	g.keys.Reset()
	g.coder.resetLargeInterners()
}

// Assign returns the group id of every selected row, valid until the next call. Before it adds groups, it calls reserve
// with an upper bound on the new group count. If that or the Grouper's own reservation fails, no group is added.
func (g *Grouper) Assign(b *columnar.Batch, reserve func(groups int) error) ([]int32, error) {
	g.pick(b)
	n := b.Rows()
	g.ids, g.lookedUp = vec.Resize(g.ids, n), 0
	// A table for one word is as fast as the cells.
	direct := g.coder.shape == wordShape && !g.picked[0].Const
	// For one plain text with many values, the list of the cells would only be a second hash table.
	g.hadMany = g.hadMany || g.Len() > threshold.DictionaryEntries.Int()
	manyTexts := g.hadMany && len(g.cols) == 1 && g.columns != nil && g.picked[0].Dict == nil && !g.picked[0].Const
	if direct || manyTexts || !g.cells.load(g.picked, b.Sel, g.ids) {
		return g.ids, g.assignByTable(b, reserve)
	}
	mem.NotePath(g.acct, fastpath.CodedGroups)
	g.found, g.rows = vec.Resize(g.found, len(g.cells.probes)), g.rows[:0]
	if len(g.found) == 0 {
		return g.ids, nil
	}
	if err := g.upsert(b, g.cells.probes, g.found, reserve); err != nil {
		g.cells.suspend()
		return nil, err
	}
	g.cells.resolve(g.found, g.ids)
	return g.ids, nil
}

// assignByTable fills g.ids. It skips the lookups of repeated keys where that pays.
func (g *Grouper) assignByTable(b *columnar.Batch, reserve func(groups int) error) error {
	rows := vec.Rows(b.Sel, b.Len)
	switch {
	case g.coder.unhashed: // An array is as fast as the shortcuts.
	case g.repeats.find(g.picked, rows):
		mem.NotePath(g.acct, fastpath.CodedGroups)
		g.found = vec.Resize(g.found, len(g.repeats.heads))
		err := g.upsert(b, g.repeats.heads, g.found, reserve)
		g.repeats.spread(g.found, g.ids)
		return err
	case g.runs.find(g.picked, rows):
		mem.NotePath(g.acct, fastpath.KeyRuns)
		g.found = vec.Resize(g.found, len(g.runs.heads))
		err := g.upsert(b, g.runs.heads, g.found, reserve)
		g.runs.spread(g.found, g.ids)
		return err
	}
	return g.upsert(b, b.Sel, g.ids, reserve)
}

// AssignHashed is Assign for keys that TakesHashes accepts. hashes has the lower half of a RowHasher's
// hash at the position of each selected row.
func (g *Grouper) AssignHashed(b *columnar.Batch, hashes []uint32, reserve func(groups int) error) ([]int32, error) {
	g.given = hashes
	defer func() { g.given = nil }()
	return g.Assign(b, reserve)
}

// ExpectManyKeys turns off the shortcut for key columns with few values.
func (g *Grouper) ExpectManyKeys() { g.cells.resumeAt = math.MaxInt }

// Find returns the group id of every selected row, -1 for rows of no group,
// valid until the next call.
func (g *Grouper) Find(b *columnar.Batch) []int32 {
	g.ids = vec.Resize(g.ids, b.Rows())
	if g.columns != nil {
		g.pick(b)
		_ = g.columns.lookUp(g.picked, vec.Rows(b.Sel, b.Len), nil, g.ids, false) // only inserts fail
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

// chooseTable picks the table for wide keys from the first batch. Strings with small dictionaries are interned if that
// lets a multi-column key be packed.
func (g *Grouper) chooseTable() {
	g.tableChosen = true
	if len(g.given) > 0 {
		g.columns = &columnTable{acct: g.acct, keys: g.keys}
	}
	if g.columns != nil || g.coder.shape != bytesShape {
		return
	}
	if len(g.cols) > 1 && !slices.ContainsFunc(g.picked, func(v *columnar.Vector) bool {
		return columnar.Width(v.Type) == 0 && !v.Const && (v.Dict == nil || v.Dict.Len > threshold.DictionaryEntries.Int())
	}) {
		if coder := newInternedCoder(g.cols, g.coder.types, g.coder.seed, g.acct); coder != nil {
			g.coder, g.table = coder, newKeyTable(coder.shape, g.acct)
			return
		}
	}
	if comparesByColumn(g.coder.types) {
		g.columns = &columnTable{acct: g.acct, keys: g.keys}
	}
}

// dropPackedKeys stops storing the keys twice, if they are many and seldom found again.
func (g *Grouper) dropPackedKeys() {
	n, many := g.Len(), threshold.ColumnTableGroups.Int()
	if g.columns != nil || g.coder.shape != wideShape || n < many || n >= many+max(many, columnar.BatchRows) ||
		n*len(g.cols) < g.hashed || !comparesByColumn(g.coder.types) {
		return
	}
	// Without the memory for the change, the old table stays.
	if t := (&columnTable{acct: g.acct, keys: g.keys}); t.indexStored() == nil {
		g.columns = t
		g.table.Reset()
		g.coder.resetInterners()
	}
}

func (g *Grouper) upsert(b *columnar.Batch, sel, ids []int32, reserve func(int) error) error {
	if !g.tableChosen && b.Len > 0 {
		g.chooseTable()
	}
	if g.skipsTable {
		return g.appendGroups(vec.Rows(sel, b.Len), ids, reserve)
	}
	g.dropPackedKeys()
	g.hashed, g.lookedUp = g.hashed+len(ids), len(ids)
	if err := g.reserveTable(b, sel, len(ids)); err != nil {
		return err
	}
	if err := g.reserveGroups(sel, len(ids), reserve); err != nil {
		return err
	}
	if g.columns != nil {
		err := g.columns.lookUp(g.picked, vec.Rows(sel, b.Len), g.given, ids, true)
		g.rows = g.columns.fresh
		if !slices.IsSorted(g.rows) {
			slices.Sort(g.rows)
		}
		return err
	}
	g.fresh = g.table.Upsert(g.coder, ids, g.fresh[:0])
	g.rows = append(g.rows[:0], g.fresh...)
	if len(g.rows) == 0 {
		return nil
	}
	if rows := g.rows; sel != nil {
		for k, i := range rows {
			rows[k] = sel[i]
		}
	}
	return g.keys.Append(g.picked, g.rows, len(g.rows))
}

// appendGroups is upsert without the table: each of the rows gets a new group.
func (g *Grouper) appendGroups(rows, ids []int32, reserve func(int) error) error {
	if err := g.reserveGroups(rows, len(rows), reserve); err != nil {
		return err
	}
	vec.AppendRange(ids[:0], g.Len(), g.Len()+len(rows))
	g.rows, g.lookedUp = append(g.rows[:0], rows...), len(rows)
	return g.keys.Append(g.picked, rows, len(rows))
}

// reserveGroups makes room for the keys and the states of n selected rows.
func (g *Grouper) reserveGroups(sel []int32, n int, reserve func(int) error) error {
	for i, c := range g.keys.Cols {
		if err := c.Reserve(g.picked[i], sel, n); err != nil {
			return err
		}
	}
	return reserve(g.Len() + n)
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

// Jumps reports whether a batch begins far from all keys so far, which are integers in an array.
func (g *Grouper) Jumps(b *columnar.Batch) bool {
	t, ok := g.table.(*groupTable)
	if !ok || !t.based || t.hash != nil {
		return false
	}
	var key [1]uint64
	LoadWords(key[:], b.Cols[g.cols[0]], vec.Rows(b.Sel, b.Len)[:1])
	return key[0]-t.low >= uint64(len(t.ids)) && key[0]-uint64(t.last) > uint64(threshold.DenseSpan.Int())
}

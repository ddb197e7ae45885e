package pushdown

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/internal/exec/indexkey"
	"skein/planner"
	"skein/storage"
)

// hashedKeys returns the computed keys that a table's segments have hash indexes on: all parts of each
// computed index, and its first part alone. The same follow for each variant of its key.
func hashedKeys(ctx context.Context, t *catalog.Table) (keys []*indexkey.Key, err error) {
	for _, x := range t.Indexes {
		if !x.Computed() || x.Keyless() {
			continue
		}
		key, err := indexkey.Of(ctx, t, x)
		if err != nil {
			return nil, err
		}
		for _, variant := range key.WithVariants() {
			keys = append(keys, variant.Tolerant())
			hasNewFirst := variant == key || !planner.EqualExpr(variant.Parts[0], key.Parts[0])
			if len(variant.Parts) > 1 && hasNewFirst {
				first := variant.Tolerant()
				first.Parts = first.Parts[:1]
				keys = append(keys, first)
			}
		}
	}
	return keys, nil
}

// program identifies the running build. Another one may compute other values, as after a new version of Unicode.
var program = sync.OnceValue(func() uint64 {
	info, _ := debug.ReadBuildInfo()
	return xxhash.Sum64String(fmt.Sprint(info))
})

// keyID is the storage.ComputedKey.ID of one of the hashedKeys.
func keyID(key *indexkey.Key) uint64 {
	text := fmt.Appendln(nil, program(), indexkey.Name(key.Index), key.Parts)
	for _, at := range key.Columns { // A decimal column can become a numeric.
		text = fmt.Appendln(text, key.Table.Columns[at].Type)
	}
	return xxhash.Sum64(text)
}

// indexBuildBytes bounds the text that an index build computes at a time.
const indexBuildBytes = 64 << 20

// ComputedKeys returns the keys of a table's partial, expression and trigram indexes, for the store to build.
// defaultOf is storage.Options.DefaultOf.
func ComputedKeys(table *catalog.Table, defaultOf func(*catalog.Table, int) (*columnar.Vector, error)) (list []storage.ComputedKey, err error) {
	ctx := context.Background()
	appendKey := func(out storage.ComputedKey, key *indexkey.Key) {
		compute := key.Encode
		if out.Ngrams {
			compute = key.Texts
		}
		out.Columns = key.Columns
		out.Encode = func(rows *columnar.Batch, add func(row int, key []byte)) error {
			for _, at := range key.Columns {
				if rows.Cols[at] != nil {
					continue
				}
				value, err := defaultOf(table, at)
				if err != nil {
					return err
				}
				rows.Cols[at] = columnar.NewNull(catalog.PhysicalType(table.Columns[at].Type), rows.Len)
				if value != nil {
					rows.Cols[at] = columnar.Gather(value, make([]int32, rows.Len), nil)
				}
			}
			return compute(ctx, exec.NewBudget("index build", indexBuildBytes, nil), rows, add)
		}
		list = append(list, out)
	}
	keys, err := hashedKeys(ctx, table)
	for _, key := range keys {
		appendKey(storage.ComputedKey{ID: keyID(key), Index: key.Index.Name}, key)
	}
	texts, failed := textKeys(ctx, table)
	for _, text := range texts {
		appendKey(storage.ComputedKey{ID: text.id, Index: text.index, Ngrams: true}, text.key)
	}
	return list, errors.Join(err, failed)
}

// filterOverTable returns a scan's filter over the columns of its table.
func filterOverTable(scan *planner.TabletScan) planner.Expr {
	return planner.MapColumns(scan.Filter, func(c *planner.Column) planner.Expr {
		return &planner.Column{Index: scan.Projection[c.Index], DataType: c.DataType, Null: c.Null}
	})
}

// ComputedLookups returns the values that a scan's filter allows in computed indexes.
func ComputedLookups(ctx context.Context, scan *planner.TabletScan) (lookups []storage.ComputedLookup) {
	if scan.Filter == nil {
		return nil
	}
	keys, _ := hashedKeys(ctx, scan.Table) // The index build reports an error. A scan needs no index.
	if len(keys) == 0 {
		return nil
	}
	filter := filterOverTable(scan)
	for _, key := range keys {
		if parts := scanOfParts(key, filter); parts.Filter != nil {
			lookups = append(lookups, storage.ComputedLookup{ID: keyID(key), Parts: parts.Table.Columns, Predicates: Predicates(parts)})
		}
	}
	return lookups
}

// scanOfParts restates the equalities of a filter on a table whose columns are the parts of a key.
func scanOfParts(key *indexkey.Key, filter planner.Expr) *planner.TabletScan {
	scan, covered := &planner.TabletScan{Table: &catalog.Table{}}, key.Declared.Covers(filter)
	for i, part := range key.Parts {
		scan.Table.Columns, scan.Projection = append(scan.Table.Columns, catalog.Column{Type: part.Type()}), append(scan.Projection, i)
	}
	var restate func(planner.Expr) planner.Expr
	restate = func(e planner.Expr) planner.Expr {
		for i, part := range key.Parts {
			if planner.EqualExpr(e, part) || covered && planner.EqualExpr(e, key.Declared.Parts[i]) {
				return &planner.Column{Index: i, DataType: part.Type()}
			}
		}
		if cast, ok := e.(*planner.Cast); ok {
			if arg := restate(cast.Arg); arg != nil {
				return &planner.Cast{Arg: arg, DataType: cast.DataType}
			}
		}
		return nil
	}
	var conditions []planner.Expr
	for _, condition := range planner.Conjuncts(filter) {
		switch e := condition.(type) {
		case *planner.InList:
			if arg := restate(e.Arg); arg != nil && !e.Negate {
				conditions = append(conditions, &planner.InList{Arg: arg, List: e.List})
			}
		case *planner.Call:
			constant := slices.IndexFunc(e.Args, func(e planner.Expr) bool { _, ok := e.(*planner.Literal); return ok })
			if e.Func != "=" || constant < 0 {
				continue
			}
			if arg := restate(e.Args[1-constant]); arg != nil {
				conditions = append(conditions, planner.Equal(arg, e.Args[constant]))
			}
		}
	}
	scan.Filter = planner.And(conditions...)
	return scan
}

// Package indexkey computes the key that a row has in an index. The gateway checks these keys for
// uniqueness, and the workers hash them.
//
// A key with a NULL in it equals no other and is not indexed. A row outside a partial index gets
// such a key, so the callers need no case for the predicate.
package indexkey

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/internal/base/lru"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Key is the key of one index, over the columns of one version of its table. It is immutable.
type Key struct {
	Table *catalog.Table
	Index catalog.Index
	// Columns are the ordinals of the columns that the key reads.
	Columns []int
	// Declared has the expressions as the index spells them.
	Declared bind.BoundIndex
	// Parts are the values of the key. Outside a partial index the first is NULL, and none raises an error.
	Parts []planner.Expr

	// variants is nil unless the index is computed. Only a worker's scans and index builds call it.
	variants func() []*Key
}

// Name identifies a key within its table. It survives every rename.
func Name(x catalog.Index) string { return fmt.Sprint(x.Columns) + x.Digest }

// OfColumns returns the key that consists of some columns.
func OfColumns(t *catalog.Table, ordinals []int) *Key {
	k := &Key{Table: t, Columns: slices.Clip(ordinals)}
	for _, at := range ordinals {
		c := &t.Columns[at]
		k.Index.Columns = append(k.Index.Columns, t.ColumnID(at))
		k.Parts = append(k.Parts, &planner.Column{Index: at, Name: c.Name, DataType: c.Type, Null: c.Nullable})
	}
	k.Declared.Parts = k.Parts
	return k
}

type indexOfTable struct {
	table *catalog.Table
	name  string
}

// recent caches keys, so that writes and scans need not parse the expressions each time.
var recent = lru.New[indexOfTable, *Key](1024, 16<<20)

// Of returns the key of an index. The table descriptor must not change afterwards.
func Of(ctx context.Context, t *catalog.Table, x catalog.Index) (*Key, error) {
	if !x.Computed() {
		k := OfColumns(t, t.Ordinals(x.Columns))
		k.Index = x
		return k, nil
	}
	if k, ok := recent.Get(indexOfTable{t, x.Name}); ok {
		return k, nil
	}
	declared, err := bind.BindIndex(ctx, t, x)
	if err != nil {
		return nil, err
	}
	k := computedKey(t, x, declared)
	k.variants = sync.OnceValue(func() []*Key { return variantsOf(k) })
	const bytesPerItem = 256 // about
	items := len(t.Columns) + len(t.Tablets)
	for _, part := range k.Parts {
		items += planner.ExprSize(part) * (1 + len(sessionKinds)) // The variants are about as large.
	}
	recent.Put(indexOfTable{t, x.Name}, k, int64(items*bytesPerItem))
	return k, nil
}

func computedKey(t *catalog.Table, x catalog.Index, declared bind.BoundIndex) *Key {
	k := &Key{Table: t, Index: x, Columns: t.Ordinals(x.Columns), Declared: declared}
	for i, part := range declared.Parts {
		if declared.Where != nil && (i == 0 || planner.CanFail(part)) {
			part = &planner.Case{Whens: []planner.When{{Cond: declared.Where, Then: part}}, Else: &planner.Literal{DataType: part.Type()}, DataType: part.Type()}
		}
		k.Parts = append(k.Parts, part)
	}
	return k
}

// CanFail reports whether some row may make the key raise an error.
func (k *Key) CanFail() bool { return slices.ContainsFunc(k.Parts, planner.CanFail) }

// Blame adds the index's name to an error from its expressions.
func (k *Key) Blame(err error) error {
	if cause, ok := errors.AsType[*sqlstate.Error](sqlstate.InWrite(err)); ok && cause.OfRow && cause.Code[:2] != "23" {
		return cause.WithDetail("Index %q computes %.200s.", k.Index.Name, bind.FormatIndexKey(k.Table, k.Index)).
			Because(sqlstate.InIndex, sqlstate.Object{Table: k.Table.Name, Constraint: k.Index.Name})
	}
	return err
}

// Tolerant returns a key that is NULL where k raises an error. It serves readers, which can meet
// rows that are older than the index.
func (k *Key) Tolerant() *Key {
	out := *k
	out.Parts = make([]planner.Expr, len(k.Parts))
	for i, part := range k.Parts {
		out.Parts[i] = planner.OrNull(part)
	}
	return &out
}

// Eval passes the keys of rows to emit, in one or more batches. The first columns of rows are the
// table's. Each key has the position of its row, and is valid during the call.
func (k *Key) Eval(ctx context.Context, budget *exec.Budget, rows *columnar.Batch, emit func(*columnar.Batch) error) (err error) {
	if rows.Rows() == 0 {
		return nil
	}
	read := &columnar.Batch{Cols: make([]*columnar.Vector, len(k.Columns)), Len: rows.Len, Sel: rows.Sel}
	for i, at := range k.Columns {
		read.Cols[i] = rows.Cols[at]
	}
	if !k.Index.Computed() {
		return emit(read)
	}
	schema := (&planner.Scan{Table: k.Table, Projection: k.Columns}).Schema()
	evaluators := make([]*exec.Evaluator, len(k.Parts))
	for i, part := range k.Parts {
		evaluators[i], err = exec.Compile(Over(part, k.Columns), schema)
		if err != nil {
			return err
		}
	}
	return exec.EvalInPieces(ctx, budget, evaluators, read, emit)
}

// Encode calls f for each row whose key has no NULL. The encoded key is valid during the call.
func (k *Key) Encode(ctx context.Context, budget *exec.Budget, rows *columnar.Batch, f func(row int, key []byte)) error {
	var key []byte
	return k.each(ctx, budget, rows, func(parts []*columnar.Vector, row int) {
		key = catalog.AppendKey(key[:0], parts, row)
		f(row, key)
	})
}

// Texts is Encode for a key of one text, which it passes as it is.
func (k *Key) Texts(ctx context.Context, budget *exec.Budget, rows *columnar.Batch, f func(row int, text []byte)) error {
	return k.each(ctx, budget, rows, func(parts []*columnar.Vector, row int) { f(row, parts[0].BytesAt(row)) })
}

func (k *Key) each(ctx context.Context, budget *exec.Budget, rows *columnar.Batch, f func(parts []*columnar.Vector, row int)) error {
	return k.Eval(ctx, budget, rows, func(b *columnar.Batch) error {
		for row := range b.Rows() {
			if b.Sel != nil {
				row = int(b.Sel[row])
			}
			if !slices.ContainsFunc(b.Cols, func(v *columnar.Vector) bool { return v.IsNull(row) }) {
				f(b.Cols, row)
			}
		}
		return nil
	})
}

// Over converts an expression over a table's columns to one over a projection of them.
func Over(e planner.Expr, projection []int) planner.Expr {
	return planner.MapColumns(e, func(c *planner.Column) planner.Expr {
		moved := *c
		moved.Index = slices.Index(projection, c.Index)
		return &moved
	})
}

// Describe spells an encoded key, as in "Key (lower(name))=(ann)".
func (k *Key) Describe(key []byte) string {
	if !k.Index.Computed() {
		return k.Table.DescribeKey(k.Columns, key)
	}
	types := make([]arrow.DataType, len(k.Parts))
	for i, part := range k.Parts {
		types[i] = part.Type()
	}
	return catalog.DescribeValues(k.Index.Parts, types, key)
}

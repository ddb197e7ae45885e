package constraint

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/batchutil"
	"skein/internal/base/threshold"
	"skein/internal/exec/indexkey"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/internal/types/datum"
	"skein/planner"
)

const (
	// maxJoinedBytes bounds the keys in one plan, which must fit into a message.
	maxJoinedBytes = 4 << 20
	// scannedPerProbe is how many rows can have their key computed in the time of one probe of an index.
	scannedPerProbe = 64
	// repeatedListFactor multiplies threshold.ListedKeys for a Repeated lookup by a key of one part.
	repeatedListFactor = 4
)

// RowLookup finds the stored rows that have the same key as some given rows.
//
// Few keys become lists of literals, by which the planner prunes tablets. Many keys are the build side of a join, as in a
// MERGE. Workers cannot read from the gateway, so those keys travel in the plan, as one array for each part of the key.
type RowLookup struct {
	Key *indexkey.Key
	// Projection has the columns of the result, among them those of the key.
	Projection []int
	// TableRows estimates the size of the table.
	TableRows func() uint64
	// Repeated says that the transaction alternates lookups and writes. Before a join, it must stage the rows that it has
	// buffered. A list shows that the query cannot find them, and so pays for more keys.
	Repeated bool
}

// Run passes one or more queries to run. rows has all columns of the table, and no NULL in its keys. For a key of several
// parts, the queries may return further rows, and a row more than once.
func (l RowLookup) Run(ctx context.Context, budget *exec.Budget, rows *columnar.Batch, run func(planner.Node) error) error {
	if l.joins(rows.Rows()) {
		return l.runJoined(ctx, budget, rows, run)
	}
	for from := 0; from < rows.Rows(); from += MaxListed {
		var keys Keys
		err := l.Key.Eval(ctx, budget, batchutil.SliceRows(rows, from, min(from+MaxListed, rows.Rows())), func(values *columnar.Batch) error {
			keys.batches = append(keys.batches, values.Clone())
			return nil
		})
		if err != nil {
			return err
		}
		root, err := lookup(l.Key.Tolerant(), l.Projection, &keys)
		if root != nil {
			err = run(root)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// joins reports whether so many keys are looked up by a join.
func (l RowLookup) joins(keys int) bool {
	listed := threshold.ListedKeys.Int()
	if l.Repeated && len(l.Key.Parts) == 1 {
		listed *= repeatedListFactor
	}
	if keys <= listed {
		return false
	}
	// Only a list lets the workers probe a computed index.
	return !l.Key.Index.Computed() || l.TableRows() <= uint64(keys)*scannedPerProbe
}

func (l RowLookup) runJoined(ctx context.Context, budget *exec.Budget, rows *columnar.Batch, run func(planner.Node) error) error {
	conditions, err := partitionConditions(l.Key.Table, l.Key.Declared.Parts, rows)
	if err != nil {
		return err
	}
	packed, count := make([][]byte, len(l.Key.Parts)), 0
	flush := func() error {
		root := l.joinWith(packed, count, conditions)
		clear(packed)
		count = 0
		return run(root)
	}
	err = l.Key.Eval(ctx, budget, rows, func(values *columnar.Batch) error {
		elements := make([]*columnar.Vector, len(values.Cols))
		for i, v := range values.Cols {
			elements[i] = vec.Widen(v) // An array has no short decimals.
		}
		return batchutil.EachRow(values, func(row int) error {
			size := 0
			for i, v := range elements {
				if packed[i] == nil {
					packed[i] = make([]byte, 0, min((columnar.Width(v.Type)+1)*rows.Rows(), maxJoinedBytes))
				}
				packed[i] = datum.Pack(packed[i], v, row)
				size += len(packed[i])
			}
			if count++; size < maxJoinedBytes {
				return nil
			}
			return flush()
		})
	})
	if err != nil || count == 0 {
		return err
	}
	return flush()
}

// joinWith returns the query for count keys, of which packed has the values of each part. All keys meet the conditions.
func (l RowLookup) joinWith(packed [][]byte, count int, conditions []planner.Expr) planner.Node {
	var fields []arrow.Field
	var arrays, computed []planner.Expr
	join := &planner.Join{Kind: planner.SemiJoin}
	for i, part := range l.Key.Tolerant().Parts {
		list := &planner.Literal{Value: datum.PackedList(count, packed[i]), DataType: coltype.ArrayOf(part.Type(), 1)}
		fields, arrays = append(fields, arrow.Field{Name: "key", Type: list.DataType}), append(arrays, list)
		on := planner.JoinKey{Left: len(l.Projection) + len(computed), Right: i}
		if column, ok := part.(*planner.Column); ok {
			on.Left = slices.Index(l.Projection, column.Index)
		} else {
			computed = append(computed, indexkey.Over(part, l.Projection))
		}
		join.On = append(join.On, on)
	}
	values := &planner.Values{Fields: arrow.NewSchema(fields, nil), Rows: [][]planner.Expr{arrays}}
	keys := &planner.Unnest{Input: values, Lists: len(arrays), NotNull: true, Fanout: uint64(count)}
	columns := firstColumns(len(l.Projection))
	stored := scanOf(l.Key.Table, l.Projection)
	if len(conditions) > 0 {
		stored = &planner.Filter{Input: stored, Predicate: indexkey.Over(planner.And(conditions...), l.Projection)}
	}
	join.Left, join.Right = Project(stored, columns, computed...), Project(keys, firstColumns(len(arrays)))
	return Project(join, columns)
}

package mirrorstate

import (
	"context"
	"fmt"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/constraint"
	"skein/planner"
)

const (
	maxBytes = 16 << 20 // of the rows of one table
	rowBytes = 400      // what a row takes beside its texts
)

var errTooLarge = fmt.Errorf("its state has more than %d MiB", maxBytes>>20)

// row is a row of a state table. Zero values stand for NULL.
type row struct {
	text    map[string]string
	current time.Time
}

// condition makes a filter from the first column of a scan.
type condition func(first planner.Expr) planner.Expr

// compared returns the condition that the first column compares to a text by an operator.
func compared(operator, text string) condition {
	return func(first planner.Expr) planner.Expr {
		return &planner.Call{Func: operator, Args: []planner.Expr{first, &planner.Literal{Value: text, DataType: catalog.Text}}, DataType: catalog.Boolean, Null: true}
	}
}

// scan reads some text columns and current_as_of. It returns no rows unless t is a permanent table that has them.
// where may be nil.
func scan(ctx context.Context, query constraint.QueryFunc, t *catalog.Table, where condition, texts ...string) (rows []row, _ error) {
	if t == nil || t.View != nil || t.Temporary != nil {
		return nil, nil
	}
	root := &planner.Scan{Table: t, Alias: t.Name}
	for i, name := range append(texts, "current_as_of") {
		var want arrow.DataType = catalog.Text
		if i == len(texts) {
			want = arrow.FixedWidthTypes.Timestamp_us
		}
		at := t.Column(name)
		if at < 0 || !arrow.TypeEqual(t.Columns[at].Type, want) {
			return nil, nil
		}
		root.Projection = append(root.Projection, at)
	}
	var wanted planner.Node = root
	if where != nil {
		wanted = &planner.Filter{Input: root, Predicate: where(planner.ColumnOf(root.Schema(), 0))}
	}
	size := 0
	err := query(ctx, wanted, constraint.Read{}, func(b *columnar.Batch) (err error) {
		columns := make([]*columnar.Vector, len(b.Cols))
		for i, c := range b.Cols {
			columns[i], err = c.Flatten()
			if err != nil {
				return err
			}
		}
		return batchutil.EachRow(b, func(at int) error {
			r := row{text: map[string]string{}}
			for i, name := range texts {
				if !columns[i].IsNull(at) {
					r.text[name] = string(columns[i].BytesAt(at))
					size += len(r.text[name])
				}
			}
			if times := columns[len(texts)]; !times.IsNull(at) {
				r.current = time.UnixMicro(columnar.Values[int64](times)[at])
			}
			if rows, size = append(rows, r), size+rowBytes; size > maxBytes {
				return errTooLarge
			}
			return nil
		})
	})
	return rows, err
}

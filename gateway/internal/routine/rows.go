package routine

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/gateway/internal/dml"
	"skein/planner"
	"skein/sqlstate"
)

// rows is the result of a statement that has run to its end. A large one is on disk.
type rows struct {
	command string
	// count is the number of rows that the statement has returned or changed.
	count int64
	// dt is nil for a statement without a result set.
	dt *arrow.StructType

	only   []planner.Literal // the row of a query that reads nothing
	buffer *dml.RowBuffer    // the rows of any other
	batch  *columnar.Batch
	at     int
}

func (r *rows) width() int {
	if r.dt == nil {
		return 0
	}
	return r.dt.NumFields()
}

func (r *rows) changesRows() bool {
	return slices.Contains([]string{"INSERT 0", "UPDATE", "DELETE", "MERGE"}, r.command)
}

// requireResultSet fails for a statement that cannot return rows.
func (r *rows) requireResultSet() error {
	if r.dt == nil {
		return sqlstate.New(sqlstate.InvalidCursorDefinition, "the statement returns no rows to read").WithHint("Use a query, or add RETURNING.")
	}
	return nil
}

// next returns the next row. After the last one, it reports false and returns a row of NULLs.
func (r *rows) next(ctx context.Context) (_ value, found bool, err error) {
	if only := r.only; only != nil {
		r.only = nil
		return rowValue(r.dt, only), true, nil
	}
	for r.batch == nil || r.at == r.batch.Rows() {
		r.at = 0
		r.batch, err = r.buffer.Next(ctx)
		if r.batch == nil {
			return rowValue(r.dt, nullFields(r.dt)), false, err
		}
	}
	r.at++
	return rowValue(r.dt, rowAt(r.batch, r.at-1, r.dt)), true, nil
}

// close frees the rows. r may be nil.
func (r *rows) close() {
	if r != nil {
		r.buffer.Close()
	}
}

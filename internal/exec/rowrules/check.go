package rowrules

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/exec/eval"
	"skein/internal/exec/kernel"
	"skein/internal/semantics"
	"skein/internal/types/pgtypes"
	"skein/sqlstate"
)

// blame names the expression that has failed for a row. An empty check stands for the table's generated columns.
func blame(err error, t *catalog.Table, check string) error {
	cause, ok := errors.AsType[*sqlstate.Error](sqlstate.InWrite(err))
	if !ok || !cause.OfRow || cause.Code[:2] == "23" { // The violation of a domain names its constraint, and quotes no value.
		return err
	}
	reason, place := sqlstate.InCheck, fmt.Sprintf("check constraint %q", check)
	if check == "" {
		reason, place = sqlstate.InGenerated, fmt.Sprintf("a generated column of table %q", t.Name)
	}
	detail := strings.TrimSpace(fmt.Sprintf("The error is in %s. %s", place, cause.Detail))
	return cause.WithDetail("%s", detail).Because(reason, sqlstate.Object{Table: t.Name, Constraint: check})
}

func (r *Rules) check(ctx context.Context, b *columnar.Batch) (err error) {
	for i := range r.table.Columns {
		if err := checkColumn(r.table, i, b); err != nil {
			return err
		}
	}
	if err := r.domains.Check(ctx, b); err != nil || len(r.violated) == 0 {
		return err
	}
	quota := &kernel.TextQuota{Budget: r.budget}
	defer quota.Close()
	eval.SetQuota(quota, r.violated...)
	for i, violated := range r.violated {
		r.failed, err = quota.Filter(ctx, violated, b, r.failed[:0])
		if err != nil {
			return blame(err, r.table, r.table.Checks[i].Name)
		}
		if len(r.failed) > 0 {
			return r.violation(r.table.Checks[i], b, int(r.failed[0]))
		}
	}
	return nil
}

// violation returns the error for a row that fails a check. It shows the values that
// the check reads.
func (r *Rules) violation(check catalog.Check, b *columnar.Batch, row int) error {
	var values []string
	for _, id := range check.Columns {
		at := r.table.ColumnByID(id)
		if l, err := eval.LiteralAt(b.Cols[at], row); err == nil {
			l.DataType = r.table.Columns[at].Type
			values = append(values, fmt.Sprintf("%s = %.64s", catalog.QuoteIdent(r.table.Columns[at].Name), l))
		}
	}
	return sqlstate.New(sqlstate.CheckViolation, "new row for relation %q violates check constraint %q", r.table.Name, check.Name).
		WithDetail("CHECK (%.200s) is false for the row (%.400s).", semantics.Shown(check.Expr), strings.Join(values, ", ")).
		Because(sqlstate.FailedCheck, sqlstate.Object{Table: r.table.Name, Constraint: check.Name})
}

// checkColumn enforces NOT NULL, the range of an oid and the length of a VARCHAR(n).
func checkColumn(t *catalog.Table, i int, b *columnar.Batch) error {
	c, v := &t.Columns[i], b.Cols[i]
	column := sqlstate.Object{Table: t.Name, Column: c.Name}
	if !c.Nullable && v.Valid != nil {
		if row := firstRow(b, v.IsNull); row >= 0 {
			return sqlstate.New(sqlstate.NotNullViolation,
				"null value in column %q of relation %q violates not-null constraint", c.Name, t.Name).
				WithDetail("Row %d of the batch is null there.", row+1).Because(sqlstate.NullValue, column)
		}
	}
	if c.Declared.OID {
		if row := firstRow(b, func(row int) bool { return beyondOIDs(v, row) != 0 }); row >= 0 {
			return pgtypes.OIDOutOfRange(beyondOIDs(v, row), c.Name).WithDetail("It is in row %d of the batch.", row+1).Because(sqlstate.BadValue, column)
		}
	}
	if c.MaxLength == 0 || allFit(v, c.MaxLength) {
		return nil
	}
	row := firstRow(b, func(row int) bool { return overlong(v, row, c.MaxLength) > 0 })
	if row >= 0 {
		return sqlstate.New(sqlstate.StringTooLong, "value too long for column %q of type %s(%d)", c.Name, c.TextKind(), c.MaxLength).
			WithDetail("Row %d of the batch has %d characters.", row+1, overlong(v, row, c.MaxLength)).Because(sqlstate.BadValue, column)
	}
	return nil
}

// beyondOIDs returns a number, or an array's element, that is no oid. It returns 0 if there is none.
func beyondOIDs(v *columnar.Vector, row int) (n int64) {
	switch {
	case v.IsNull(row):
	case v.Type.ID() == arrow.LIST:
		for at, to := v.Elements(row); at < to && n == 0; at++ {
			n = beyondOIDs(v.Children[0], at)
		}
	case v.Const:
		n = columnar.Values[int64](v)[0]
	default:
		n = columnar.Values[int64](v)[row]
	}
	if pgtypes.IsOID(n) {
		return 0
	}
	return n
}

// allFit reports whether a look at the offsets shows that no text of a vector has more than limit bytes.
func allFit(v *columnar.Vector, limit int) bool {
	if v.Dict != nil && v.Dict.Len <= v.Len {
		v = v.Dict
	}
	isFlatText := v.Dict == nil && !v.Const && v.Type.ID() == arrow.STRING && len(v.Offsets) > v.Len
	return isFlatText && int(simd.LongestStep(v.Offsets[:v.Len+1])) <= limit
}

// overlong returns the characters of a text, or of an array's element, that exceeds limit.
// It returns 0 if there is none.
func overlong(v *columnar.Vector, row, limit int) (n int) {
	switch {
	case v.IsNull(row):
	case v.Type.ID() == arrow.LIST:
		for at, to := v.Elements(row); at < to && n == 0; at++ {
			n = overlong(v.Children[0], at, limit)
		}
	case len(v.BytesAt(row)) > limit && utf8.RuneCount(v.BytesAt(row)) > limit:
		n = utf8.RuneCount(v.BytesAt(row))
	}
	return n
}

// firstRow returns the first selected row with a property, or -1.
func firstRow(b *columnar.Batch, has func(row int) bool) int {
	if b.Sel != nil {
		for _, row := range b.Sel {
			if has(int(row)) {
				return int(row)
			}
		}
		return -1
	}
	for row := range b.Len {
		if has(row) {
			return row
		}
	}
	return -1
}

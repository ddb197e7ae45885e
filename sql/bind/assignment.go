package bind

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// assigner binds the columns that a statement writes, and the values of SET. It is independent of the kind of
// statement.
type assigner struct {
	*syntax.Reporter
	query *querybind.Binder
	noted assignedColumns
}

func (b *binder) assigner() assigner { return assigner{b.Reporter, b.Binder, nil} }

// noting returns an assigner that records the values of SET.
func (b assigner) noting(in assignedColumns) assigner { return assigner{b.Reporter, b.query, in} }

// valueBinder binds a value of SET. It may give an untyped value the wanted type.
type valueBinder = func(n *pgquery.Node, wanted arrow.DataType) (planner.Expr, error)

// byField binds the subquery of (a, b) = (SELECT ...) for the first column, and gives each column its field.
func (b assigner) byField(value valueBinder) valueBinder {
	var row planner.Expr
	return func(n *pgquery.Node, wanted arrow.DataType) (_ planner.Expr, err error) {
		multi := n.GetMultiAssignRef()
		if multi == nil {
			return value(n, wanted)
		}
		if multi.Colno == 1 {
			if row, err = value(n, nil); err != nil {
				return nil, err
			}
		}
		traits, at := b.query.Types.Traits, int(multi.Colno)-1
		return traits.Set(b.At(typecheck.Field(row, at), syntax.Location(multi.Source)), traits.Of(row).Field(at)), nil
	}
}

// assignments resolves the columns of a SET list and converts their values,
// which value binds. A nil entry is a column that is not named.
func (b assigner) assignments(t *catalog.Table, list []*pgquery.Node, value valueBinder) ([]planner.Expr, error) {
	value = b.byField(value)
	out := make([]planner.Expr, len(t.Columns))
	whole := make([]bool, len(t.Columns))
	for _, n := range list {
		r := n.GetResTarget()
		if err := b.OnlyFields(r, "name", "val", "indirection"); err != nil {
			return nil, err
		}
		at, err := b.targetColumn(t, r.Name, r.Location)
		if err == nil {
			err = b.query.Resolver.RequireColumns(t, privilege.Update, r.Location, at)
		}
		if err != nil {
			return nil, err
		}
		whole[at] = whole[at] || len(r.Indirection) == 0
		if whole[at] && out[at] != nil {
			return nil, b.ErrorAt(sqlstate.SyntaxError, r.Location, "column %q is assigned more than once", r.Name)
		}
		val, err := b.assigned(r)
		if err != nil {
			return nil, err
		}
		if whole[at] {
			out[at], err = b.assignment(t, at, val, value)
		} else {
			out[at], err = b.query.PartialAssignment(&t.Columns[at], out[at], r, val, value)
		}
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// targetColumn returns the ordinal of a column that a statement writes.
func (b assigner) targetColumn(t *catalog.Table, name string, location int32) (int, error) {
	if at := t.Column(name); at >= 0 && !b.Semantics.Has(semantics.PreserveNames) {
		return at, nil
	}
	name, err := b.MatchColumn(name, location, targetNames(t))
	at := t.Column(name)
	if err == nil && at < 0 {
		err = b.noTargetColumn(t, name, location)
	}
	return at, err
}

func targetNames(t *catalog.Table) []string {
	names := make([]string, len(t.Columns))
	for i := range names {
		names[i] = t.Columns[i].Name
	}
	return names
}

func (b assigner) noTargetColumn(t *catalog.Table, name string, location int32) error {
	rel, _ := querybind.TableRelation(t, location)
	return b.query.Scalar.Columns.NoColumn(name, name, rel.Columns, location)
}

// assigned returns the expression that a column is set to. For (a, b) = (x, y), that is the expression at the column's
// position.
func (b assigner) assigned(r *pgquery.ResTarget) (*pgquery.Node, error) {
	multi := r.Val.GetMultiAssignRef()
	if multi == nil || multi.Source.GetSubLink().GetSubLinkType() == pgquery.SubLinkType_EXPR_SUBLINK {
		return r.Val, nil
	}
	row := multi.Source.GetRowExpr()
	if row == nil {
		return nil, b.Unsupported(r.Location, "assigning anything but a subquery or ROW(...) to a list of columns")
	}
	if len(row.Args) != int(multi.Ncolumns) {
		return nil, b.ErrorAt(sqlstate.SyntaxError, r.Location, "%d columns are assigned %d values", multi.Ncolumns, len(row.Args))
	}
	return row.Args[multi.Colno-1], nil
}

func (b assigner) assignment(t *catalog.Table, at int, val *pgquery.Node, value valueBinder) (planner.Expr, error) {
	c := &t.Columns[at]
	if val.GetSetToDefault() != nil {
		return b.query.ColumnDefault(c)
	}
	if err := b.query.CheckWritable(c, false, syntax.Location(val)); err != nil {
		return nil, err
	}
	e, err := value(val, b.wantedType(c, val))
	if err != nil {
		return nil, err
	}
	b.noted.note(t, at, e)
	if e, err = b.query.Types.Assign(e, c); err != nil {
		return nil, err
	}
	return b.query.Build.Fold(e)
}

// wantedType returns the type that a value gets in a column if it is a parameter or a string constant.
func (b assigner) wantedType(c *catalog.Column, val *pgquery.Node) arrow.DataType {
	text, isParam := val.GetAConst().GetSval(), val.GetParamRef() != nil
	if text == nil && !isParam {
		return c.Type
	}
	return b.query.Types.Shapes.WantedType(c, text.GetSval(), isParam)
}

package bind

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/dialect"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/parse"
	"skein/sqlstate"
)

func init() {
	registerVerb(parse.SetVariable, (*binder).setVariable)
}

// setVariable binds SET VARIABLE. It computes the value, and sets a custom setting to the SQL of that constant.
func (b *binder) setVariable() (*Set, error) {
	s := b.Statement()
	value := s.Tree.GetSelectStmt()
	if len(value.GetTargetList()) != 1 || b.OnlyFields(value, "target_list", "limit_option") != nil || value.TargetList[0].GetResTarget().Name != "" {
		return nil, b.ErrorAt(sqlstate.SyntaxError, -1, "SET VARIABLE takes one expression").WithHint("Put a query in parentheses.")
	}
	rows, err := b.SelectStmt(value, nil)
	if err = cmp.Or(err, b.Resolver.Denied()); err != nil {
		return nil, err
	}
	out, dt := &Set{Name: querybind.VariableSetting(dialect.VariableName(s.Text[s.Start:s.End])), Reset: true}, rows.Fields[0].Type
	typeName := catalog.TypeName(dt)
	if leaf, _ := coltype.Leaf(dt); len(coltype.Enums(dt)) > 0 { // The type may change or vanish while the variable lasts.
		typeName = "text"
	} else if leaf.ID() == arrow.STRUCT {
		typeName = sqltype.FormatStruct(dt)
	}
	if len(rows.Fields) != 1 {
		return nil, b.Unsupported(-1, "SET VARIABLE to several columns")
	}
	return out, b.searchTexts(rows, "SET VARIABLE", func(value string) error {
		if !out.Reset {
			return sqlstate.New(sqlstate.CardinalityViolation, "the value of SET VARIABLE has more than one row")
		}
		out.Reset, out.Values = false, []string{sqllex.QuoteString(value) + "::" + typeName}
		return nil
	})
}

// searchTexts runs a query of one column while the statement is bound, and calls emit with the text of each value that is
// not NULL. place names the query in errors.
func (b *binder) searchTexts(rows *querybind.Output, place string, emit func(string) error) error {
	text := &planner.Cast{Arg: planner.ColumnOf(rows.Node.Schema(), 0), DataType: catalog.Text}
	query := b.Build.WithOwnCTEs(&planner.Project{Input: rows.Node, Exprs: []planner.Expr{text}, Names: []string{"value"}})
	cluster := b.Env.Session.Search
	if cluster == nil || planner.NeedsSession(query) {
		return b.Unsupported(-1, "a value that changes the session or a sequence in %s", place)
	}
	query, err := b.Substitute(query, querybind.ClockIn(b.Ctx), func(*planner.Param) (*planner.Literal, error) {
		return nil, b.Unsupported(-1, "a parameter in %s", place).WithHint("Pass the parameter to the query that needs it.")
	})
	if err != nil {
		return err
	}
	return cluster.Search(b.Ctx, query, emit)
}

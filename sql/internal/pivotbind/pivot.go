package pivotbind

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// MaxCells bounds the columns that one PIVOT computes.
const MaxCells = planner.MaxPivotCells

// Cell is a column that a PIVOT computes.
type Cell struct {
	Name string
	// Value is an expression whose aggregates see only the rows that meet all Conditions.
	Value      *pgquery.Node
	Conditions []*pgquery.Node
}

// Cells returns one cell for each combination of entries and each aggregate.
func (c *Clause) Cells() ([]Cell, error) {
	combinations := []Cell{{}}
	for _, key := range c.Keys {
		if len(combinations)*len(key.Entries)*len(c.values) > MaxCells {
			return nil, c.TooWide()
		}
		entries, err := c.entries(key)
		if err != nil {
			return nil, err
		}
		combinations = product(combinations, entries)
	}
	values := make([]Cell, len(c.values))
	for i, n := range c.values {
		t := n.GetResTarget()
		values[i] = (Cell{Name: t.Name, Value: cmp.Or(c.condensed[n], t.Val)})
		if t.Name != "" || len(values) == 1 && len(c.Keys) > 0 {
			continue
		}
		if c.report.Follows(semantics.PreserveNames) {
			values[i].Name = syntax.ExpressionName(c.report.Statement(), t.Val)
			continue
		}
		text, err := parse.FormatExpr(t.Val)
		if err != nil {
			return nil, c.malformed(t.Location, "this aggregate of PIVOT needs an alias")
		}
		values[i].Name = text
		if text == "count(*)" || text == "count()" {
			values[i].Name = "count_star()"
		}
	}
	return product(combinations, values), nil
}

// TooWide returns the error for more than MaxCells cells.
func (c *Clause) TooWide() error {
	return c.report.ErrorAt(sqlstate.ProgramLimitExceeded, c.Location, "PIVOT makes more than %d columns", MaxCells).
		WithHint("List fewer values, or use GROUP BY.")
}

// product combines each of the first cells with each of the second.
func product(first, second []Cell) (out []Cell) {
	for _, a := range first {
		for _, b := range second {
			name := a.Name + b.Name
			if a.Name != "" && b.Name != "" {
				name = a.Name + "_" + b.Name
			}
			out = append(out, Cell{name, b.Value, slices.Concat(a.Conditions, b.Conditions)})
		}
	}
	return out
}

// entries returns the name and the conditions of each entry of a key.
func (c *Clause) entries(key Key) ([]Cell, error) {
	cells, seen := make([]Cell, len(key.Entries)), map[string]bool{}
	for i, n := range key.Entries {
		t := n.GetResTarget()
		values := Parts(t.Val)
		if len(values) != len(key.Exprs) {
			return nil, c.malformed(t.Location, "PIVOT has %d values for %d columns", len(values), len(key.Exprs))
		}
		names := make([]string, len(values))
		for k, value := range values {
			if name, at := plainName(value), syntax.Location(value); name != "" {
				value = pgquery.MakeAConstStrNode(cmp.Or(syntax.Written(c.report, at, 1), name), at)
			}
			literals := []*pgquery.A_Const{value.GetAConst()}
			if literals[0] == nil { // A walk of the tree is too slow for thousands of plain values.
				if syntax.NamesColumn(value) {
					return nil, c.malformed(t.Location, "a value of PIVOT must not refer to columns")
				}
				literals = parse.FindAll[*pgquery.A_Const](value)
			}
			names[k] = constantText(value)
			if names[k] == "" && t.Name == "" {
				return nil, c.malformed(t.Location, "a value of PIVOT that is not a literal needs an alias")
			}
			if t.Name == "" { // The text of the value names a column, so renaming an enum's label must not change it.
				for _, literal := range literals {
					c.report.NoteConstant(literal.Location, catalog.Text)
					c.report.NoteTime(literal.Location, syntax.TimeConstant{})
				}
			}
			kind := pgquery.A_Expr_Kind_AEXPR_NOT_DISTINCT
			if literal := value.GetAConst(); literal != nil && !literal.Isnull {
				kind = pgquery.A_Expr_Kind_AEXPR_OP
			}
			cells[i].Conditions = append(cells[i].Conditions,
				pgquery.MakeAExprNode(kind, []*pgquery.Node{pgquery.MakeStrNode("=")}, key.Exprs[k], value, t.Location))
		}
		name := cmp.Or(t.Name, strings.Join(names, "_"))
		if seen[name] && !key.Searched {
			return nil, c.report.ErrorAt(sqlstate.DuplicateColumn, t.Location, "PIVOT lists %q more than once", name)
		}
		cells[i].Name, seen[name] = name, true
	}
	return cells, nil
}

// constantText returns the name of the column for a literal, or "" for another expression.
func constantText(n *pgquery.Node) string {
	if cast := n.GetTypeCast(); cast != nil {
		return constantText(cast.Arg)
	}
	switch v := n.GetAConst().GetVal().(type) {
	case *pgquery.A_Const_Sval:
		return cmp.Or(v.Sval.Sval, "''")
	case *pgquery.A_Const_Ival:
		return strconv.Itoa(int(v.Ival.Ival))
	case *pgquery.A_Const_Fval:
		return v.Fval.Fval
	case *pgquery.A_Const_Boolval:
		return strconv.FormatBool(v.Boolval.Boolval)
	}
	if n.GetAConst().GetIsnull() {
		return "NULL"
	}
	return ""
}

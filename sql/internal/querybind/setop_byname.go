package querybind

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// unionByName binds UNION BY NAME. The result has the columns of the left side, followed by the
// others of the right side.
func (b *setOpBinder) unionByName(stmt *pgquery.SelectStmt, wanted []arrow.DataType) (_ *Output, err error) {
	location := syntax.Location(stmt.TargetList[0])
	var sides [2]*Output
	var columns [2]map[string]int
	var result []arrow.Field
	var untyped []bool
	ordinals := map[string]int{}
	var refs [2]int // before each side
	for k, operand := range []*pgquery.SelectStmt{stmt.Larg, stmt.Rarg} {
		refs[k] = b.budget.refs
		sides[k], err = b.queries.SelectStmt(operand, nil)
		if err != nil {
			return nil, err
		}
		columns[k] = map[string]int{}
		for i, f := range sides[k].Fields {
			name := strings.ToLower(f.Name)
			if _, twice := columns[k][name]; twice {
				return nil, b.ErrorAt(sqlstate.AmbiguousColumn, location, "a query of UNION BY NAME has several columns named %q", f.Name).
					WithHint("Give them different names with AS.")
			}
			columns[k][name] = i
			open := sides[k].Untyped(i)
			if at, known := ordinals[name]; !known {
				ordinals[name], result, untyped = len(result), append(result, f), append(untyped, open)
			} else if untyped[at] {
				result[at].Type, untyped[at] = f.Type, open
			} else if !sameFieldNames(result[at].Type, f.Type) {
				return nil, b.ErrorAt(sqlstate.DatatypeMismatch, location, "column %q of UNION BY NAME has structs with different field names: %s and %s",
					f.Name, catalog.TypeName(result[at].Type), catalog.TypeName(f.Type)).WithHint("Give both structs the same fields.")
			}
		}
	}
	if err := b.budget.discountBranch(min(refs[1]-refs[0], b.budget.refs-refs[1])); err != nil {
		return nil, err
	}
	var open []int
	for i := range result {
		if untyped[i] && i < len(wanted) && wanted[i] != nil {
			result[i].Type = wanted[i]
		} else if untyped[i] {
			open = append(open, i)
		}
	}
	for k := range sides {
		sides[k], err = b.alignedTo(result, sides[k], columns[k])
		if err != nil {
			return nil, b.WithLocation(err, location)
		}
	}
	out, err := b.combine(stmt, "UNION", sides[0], sides[1])
	if err != nil {
		return nil, b.WithLocation(err, location)
	}
	out.untyped = open
	return out, nil
}

// sameFieldNames reports whether the structs within two types have the same names, in any order and case.
func sameFieldNames(x, y arrow.DataType) bool {
	x, _ = coltype.Leaf(x)
	y, _ = coltype.Leaf(y)
	if x.ID() != arrow.STRUCT || y.ID() != arrow.STRUCT {
		return true
	}
	others := y.(*arrow.StructType).Fields()
	for _, f := range x.(*arrow.StructType).Fields() {
		at := slices.IndexFunc(others, func(g arrow.Field) bool { return strings.EqualFold(f.Name, g.Name) })
		if at < 0 || !sameFieldNames(f.Type, others[at].Type) {
			return false
		}
	}
	return true
}

// Untyped reports whether a column is text only because nothing has given its constants a type.
func (o *Output) Untyped(column int) bool { return slices.Contains(o.untyped, column) }

// alignedTo projects a query to the result columns of a UNION BY NAME. ordinals maps the lower-case names of the
// query's own columns to their positions.
func (b *setOpBinder) alignedTo(result []arrow.Field, query *Output, ordinals map[string]int) (*Output, error) {
	p, places := &planner.Project{Input: query.Node}, make([]int, len(result))
	same, traits := true, make([]typecheck.Traits, len(result))
	for i, f := range result {
		e := planner.Expr(&planner.Literal{DataType: f.Type})
		at, found := ordinals[strings.ToLower(f.Name)]
		traits[i] = b.types.Traits.Of(typecheck.UntypedNull())
		if found {
			traits[i] = query.Traits(at)
			e, places[i] = ir.Column(at, query.Fields[at]), b.neededPlaces(query, at)
		}
		retyped := found && query.Untyped(at) && !arrow.TypeEqual(e.Type(), f.Type)
		if retyped {
			e = b.types.Cast(e, f.Type, -1)
		}
		p.Exprs, p.Names, same = append(p.Exprs, e), append(p.Names, f.Name), same && found && at == i && !retyped
	}
	if same {
		return query, nil
	}
	return &Output{Node: p, Fields: p.Schema().Fields(), places: places, traits: traits}, b.step(len(result))
}

package jsonbind

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/jsonpath"
	"skein/internal/exec/scalar/jsonfn"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// Table is a JSON_TABLE whose operands are bound.
type Table struct {
	syntax   *pgquery.JsonTable
	temporal bool // a variable is a date or a time
}

// Table checks a JSON_TABLE, and binds its operands: the document and the object of its variables.
func (b *Binder) Table(t *pgquery.JsonTable) (Table, []planner.Expr, error) {
	if on := behavior(t.OnError); !slices.Contains([]string{"", "ERROR", "EMPTY", "EMPTY ARRAY"}, on) {
		return Table{}, nil, b.ErrorAt(sqlstate.SyntaxError, t.OnError.Location, "JSON_TABLE does not allow %s here", on).WithHint("Use ERROR or EMPTY.")
	}
	document, documentErr := b.jsonInput(t.ContextItem.RawExpr, catalog.JSONB)
	vars, temporal, err := b.passing(t.Passing, t.Location)
	return Table{t, temporal}, []planner.Expr{document, vars}, cmp.Or(documentErr, err, b.checkNames(t.Columns, map[string]bool{t.Pathspec.Name: true}))
}

// checkNames refuses a name that two columns or paths have, and a second ordinality in one list.
func (b *Binder) checkNames(columns []*pgquery.Node, used map[string]bool) error {
	numbered := false
	for _, n := range columns {
		c := n.GetJsonTableColumn()
		name := cmp.Or(c.Name, c.Pathspec.GetName())
		if name != "" && used[name] {
			return b.ErrorAt(sqlstate.DuplicateAlias, c.Location, "JSON_TABLE has two columns or paths named %q", name)
		}
		used[name] = true
		if c.Coltype == pgquery.JsonTableColumnType_JTC_FOR_ORDINALITY {
			if numbered {
				return b.ErrorAt(sqlstate.SyntaxError, c.Location, "only one FOR ORDINALITY column is allowed")
			}
			numbered = true
		}
		if err := b.checkNames(c.Columns, used); err != nil {
			return err
		}
	}
	return nil
}

// TableRows expands a JSON_TABLE for each row of input, whose columns its operands read. The result has the columns of
// input, followed by the table's own. With outer, a row of input that produces no rows is kept.
func (b *Binder) TableRows(t Table, input planner.Node, operands []planner.Expr, outer bool) (*planner.Project, error) {
	x := &expansion{Binder: b, Table: t, node: input}
	out := ir.Identity(input)
	x.vars = x.computed(operands[1])
	root := &pgquery.JsonTableColumn{Pathspec: t.syntax.Pathspec, Columns: t.syntax.Columns}
	if err := x.siblings([]*pgquery.JsonTableColumn{root}, operands[0], outer); err != nil {
		return nil, err
	}
	out.Input, out.Exprs, out.Names = x.node, append(out.Exprs, x.values...), append(out.Names, x.names...)
	return out, nil
}

// expansion plans a JSON_TABLE as a chain of Unnests, one for each list of sibling paths. Each
// step adds columns behind those of node.
type expansion struct {
	*Binder
	Table
	node   planner.Node
	vars   planner.Expr
	values []planner.Expr // the table's columns so far
	names  []string
}

// computed makes a value that is not constant a column of the node.
func (x *expansion) computed(e planner.Expr) planner.Expr {
	switch e.(type) {
	case *planner.Literal, *planner.Column:
		return e
	}
	p := ir.Identity(x.node)
	x.node, p.Exprs, p.Names = p, append(p.Exprs, e), append(p.Names, "json")
	return &planner.Column{Index: len(p.Exprs) - 1, Name: "json", DataType: e.Type(), Null: e.Nullable()}
}

// siblings gives each row the items of all paths in parent, one path after the other. The columns of
// the other paths are NULL for an item.
func (x *expansion) siblings(paths []*pgquery.JsonTableColumn, parent planner.Expr, outer bool) (err error) {
	location := x.syntax.Location
	call := func(name string, args ...planner.Expr) (e planner.Expr) {
		if err == nil {
			e, err = x.types.Call(name, args, location)
		}
		return e
	}
	var list planner.Expr
	ends := []planner.Expr{intLiteral(0)} // the positions of each path's last item
	for _, c := range paths {
		items, itemsErr := x.items(c.Pathspec, parent)
		err = cmp.Or(err, itemsErr)
		if items = call("jsonb_array_elements", items); list != nil {
			items = call("array_cat", list, items)
		}
		if list = items; err != nil || len(paths) == 1 {
			break
		}
		list = x.computed(list)
		if end := call("coalesce", call("cardinality", list), intLiteral(0)); err == nil {
			ends = append(ends, x.computed(end))
		}
	}
	if err != nil {
		return err
	}
	u, item := &planner.Unnest{Input: x.node, Outer: outer}, []planner.Expr{typecheck.SetValue(list)}
	typecheck.ExpandSets(u, item)
	x.node = u
	position := planner.ColumnOf(u.Schema(), ir.Width(u.Input))
	if len(paths) == 1 {
		return x.columns(paths[0].Columns, item[0], position)
	}
	for i, c := range paths {
		number := call("-", position, ends[i])
		after, before := call(">", position, ends[i]), call("<=", position, ends[i+1])
		if err != nil {
			return err
		}
		own := planner.And(after, before)
		if err := x.columns(c.Columns, x.computed(onlyIf(own, item[0])), onlyIf(own, number)); err != nil {
			return err
		}
	}
	return nil
}

func onlyIf(cond, value planner.Expr) planner.Expr {
	return &planner.Case{Whens: []planner.When{{Cond: cond, Then: value}}, Else: &planner.Literal{DataType: value.Type()}, DataType: value.Type()}
}

// items returns the JSON array of what a path finds in a document. It is NULL if there is nothing.
func (x *expansion) items(spec *pgquery.JsonTablePathSpec, document planner.Expr) (planner.Expr, error) {
	path, err := x.path(spec, "")
	if err != nil {
		return nil, err
	}
	text, err := x.types.CallInternal(jsonfn.QueryFunc, []planner.Expr{
		document, path, x.vars, planner.BoolLiteral(behavior(x.syntax.OnError) != "ERROR"), x.zoneFor(path, x.temporal), intLiteral(int(jsonfn.Wrap)), intLiteral(0),
	}, x.syntax.Location)
	if err != nil {
		return nil, err
	}
	return x.types.Convert(text, catalog.JSONB)
}

// path checks a path. A column without a path reads the member with the column's name.
func (x *expansion) path(spec *pgquery.JsonTablePathSpec, name string) (planner.Expr, error) {
	if spec == nil {
		quoted, err := json.Marshal(name)
		return textLiteral("$." + string(quoted)), err
	}
	text := spec.String_.GetAConst().GetSval().GetSval()
	_, err := jsonpath.Parse(text)
	return textLiteral(text), x.WithLocation(err, spec.Location)
}

// columns adds the columns of one list for an item, which is NULL if there is none. As in PostgreSQL,
// those of nested paths come last.
func (x *expansion) columns(list []*pgquery.Node, item, number planner.Expr) error {
	var nested, own []*pgquery.JsonTableColumn
	first := len(x.values)
	for _, n := range list {
		c := n.GetJsonTableColumn()
		if c.Coltype == pgquery.JsonTableColumnType_JTC_NESTED {
			nested = append(nested, c)
			continue
		}
		value, err := x.column(c, item, number)
		if err != nil {
			return err
		}
		x.values, x.names, own = append(x.values, value), append(x.names, c.Name), append(own, c)
	}
	if nested == nil {
		return nil
	}
	for i, value := range x.values[first:] { // Otherwise each nested row would repeat the item.
		if failure := planner.ErrorOf(value); failure != nil && value.Nullable() && defersError(own[i]) {
			x.values[first+i] = planner.UnlessError(x.computed(planner.OrNull(value)), x.computed(failure))
		} else {
			x.values[first+i] = x.computed(value)
		}
	}
	return x.siblings(nested, item, true)
}

// defersError reports whether a column has an ERROR clause and can raise only data errors, which a plan can carry as values.
func defersError(c *pgquery.JsonTableColumn) bool {
	if behavior(c.OnError) != "ERROR" && behavior(c.OnEmpty) != "ERROR" || c.OnError.GetExpr() != nil || c.OnEmpty.GetExpr() != nil {
		return false
	}
	if c.Pathspec == nil {
		return true
	}
	path, err := jsonpath.Parse(c.Pathspec.String_.GetAConst().GetSval().GetSval())
	if err != nil {
		return false
	}
	_, ok := path.Chain()
	return ok
}

// column binds a column as JSON_VALUE, JSON_QUERY or JSON_EXISTS of the item.
func (x *expansion) column(c *pgquery.JsonTableColumn, item, number planner.Expr) (planner.Expr, error) {
	if c.Coltype == pgquery.JsonTableColumnType_JTC_FOR_ORDINALITY {
		return x.types.Cast(number, catalog.Integer, c.Location), nil
	}
	t, typeErr := sqltype.Resolve(x.Reporter, c.TypeName)
	path, err := x.path(c.Pathspec, c.Name)
	if err := cmp.Or(typeErr, err); err != nil {
		return nil, err
	}
	f := &pgquery.JsonFuncExpr{
		Op: pgquery.JsonExprOp_JSON_VALUE_OP, Output: &pgquery.JsonOutput{TypeName: c.TypeName, Returning: &pgquery.JsonReturning{Format: c.Format}},
		OnEmpty: c.OnEmpty, OnError: c.OnError, Wrapper: c.Wrapper, Quotes: c.Quotes, Location: c.Location,
	}
	switch {
	case c.Coltype == pgquery.JsonTableColumnType_JTC_EXISTS:
		f.Op = pgquery.JsonExprOp_JSON_EXISTS_OP
	case c.Coltype == pgquery.JsonTableColumnType_JTC_FORMATTED, coltype.IsJSON(t.DataType), t.ID() == arrow.LIST, t.ID() == arrow.STRUCT,
		c.Wrapper > pgquery.JsonWrapper_JSW_UNSPEC, c.Quotes > pgquery.JsonQuotes_JS_QUOTES_UNSPEC:
		f.Op = pgquery.JsonExprOp_JSON_QUERY_OP
	}
	value, err := x.apply(f, item, path, x.vars, x.temporal)
	if err != nil || f.Op != pgquery.JsonExprOp_JSON_EXISTS_OP || t.ID() == arrow.BOOL {
		return value, err
	}
	if t.ID() != arrow.INT32 {
		value = x.types.Cast(value, catalog.Text, c.Location)
	}
	return x.types.ExplicitCast(value, t, c.Location)
}

package bind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/pgtypes"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// Release 0.4 stored a CHAR(n) as a VARCHAR(n), with whatever padding its writer had given. Today's CHAR(n) has lost
// that padding, so it would become another key in such a column. Only the stored values tell how to spell it.

// paddingSample is the number of rows that show whether a column outside all keys is padded.
const paddingSample = 1024

// assignedColumns has, by ordinal, the values that a statement assigns to the columns that may be padded.
type assignedColumns map[int][]planner.Expr

// note keeps one value of each type. It does nothing if a is nil.
func (a assignedColumns) note(t *catalog.Table, at int, value planner.Expr) {
	if a == nil || !typecheck.MayBePadded(&t.Columns[at]) || typecheck.IsUntyped(value) || value.Type().ID() != arrow.STRING {
		return
	}
	if !slices.ContainsFunc(a[at], func(e planner.Expr) bool { return e.Type() == value.Type() }) {
		a[at] = append(a[at], value)
	}
}

// fromCharacters returns the ordinals whose values may come from a CHAR of the column's length.
// Expressions and set operations make a TEXT of it.
func (a assignedColumns) fromCharacters(t *catalog.Table, source planner.Node) (ordinals []int) {
	for at, values := range a {
		if slices.ContainsFunc(values, func(e planner.Expr) bool {
			if length, _ := pgtypes.CharacterLength(e.Type()); length > 0 {
				return length == t.Columns[at].MaxLength
			}
			_, constant := e.(*planner.Literal)
			return !constant && !typecheck.IsVarchar(e.Type()) && scansCharacters(source, t.Columns[at].MaxLength)
		}) {
			ordinals = append(ordinals, at)
		}
	}
	slices.Sort(ordinals)
	return ordinals
}

func scansCharacters(n planner.Node, length int) bool {
	if scan, ok := n.(*planner.Scan); ok {
		return slices.ContainsFunc(scan.Table.Columns, func(c catalog.Column) bool {
			return c.TextKind() == catalog.Char && c.MaxLength == length
		})
	}
	return slices.ContainsFunc(n.Inputs(), func(in planner.Node) bool { return scansCharacters(in, length) })
}

// padding restores the trailing spaces in the rows that a statement writes.
type padding struct {
	b        *binder
	table    *catalog.Table
	assigned assignedColumns
	first    int // the position of the table's first column in the rows
	// assigns returns the condition under which a row gets a new value in a column. If it is nil, all rows do.
	assigns func(at int) planner.Expr
}

// restore returns the rows in their order, with each value of a CHAR spelled as the table spells it.
func (p padding) restore(rows planner.Node) (_ planner.Node, err error) {
	ordinals := p.assigned.fromCharacters(p.table, rows)
	if ordinals == nil {
		return rows, nil
	}
	width := rows.Schema().NumFields()
	rows = &planner.Window{Input: rows, Calls: []planner.WindowCall{ir.RowNumber()}}
	for _, at := range ordinals {
		if rows, err = p.restoreColumn(rows, at); err != nil {
			return nil, err
		}
	}
	return ir.FirstColumns(&planner.Sort{Input: rows, Keys: []planner.SortKey{{Column: width}}, Limit: -1}, width), nil
}

// restoreColumn gives a value the spaces of the stored key that equals it. It pads any other value if the stored ones are padded.
func (p padding) restoreColumn(rows planner.Node, at int) (planner.Node, error) {
	out, model := ir.Identity(rows), p.modelOf(at)
	value, length := out.Exprs[p.first+at], typecheck.IntegerLiteral(p.table.Columns[at].MaxLength)
	stored, err := model.scan(p.b)
	if err != nil {
		return nil, err
	}
	out.Input = p.b.Build.Join(planner.CrossJoin, rows, allArePadded(stored, model.part, length), nil)
	pads := planner.And(planner.ColumnOf(out.Input.Schema(), len(out.Exprs)), callOf("<", catalog.Boolean, lengthOf(value), length))
	spelled := textIf(pads, callOf("rpad", catalog.Text, value, length, textLiteral(" ")), value)
	if model.isKey {
		if stored, err = model.scan(p.b); err != nil {
			return nil, err
		}
		keys, width := paddedKeys(stored, model.part), out.Input.Schema().NumFields()
		var equal []planner.Expr
		for i, own := range model.own {
			equal = append(equal, callOf("=", catalog.Boolean, trimmed(out.Exprs[p.first+own]), ir.Column(width+i, keys.Schema().Field(i))))
		}
		out.Input = p.b.Build.Join(planner.LeftJoin, out.Input, keys, equal)
		found := planner.ColumnOf(out.Input.Schema(), width+len(model.own))
		spelled = textIf(endsInSpace(found), found, spelled)
	}
	if p.assigns != nil {
		spelled = textIf(p.assigns(at), spelled, value)
	}
	out.Exprs[p.first+at] = spelled
	return out, nil
}

// paddingModel is the stored columns whose spelling a new value follows.
type paddingModel struct {
	table       *catalog.Table
	stored, own []int // the ordinals in that table, and in the written one
	part        int   // the index of the value's column in both
	isKey       bool
}

// modelOf returns the key that a column references, or else a unique key with the column, or else the column alone.
func (p padding) modelOf(at int) paddingModel {
	t := p.table
	for _, key := range t.ForeignKeys {
		own, parent := t.Ordinals(key.Columns), t
		if key.Parent != 0 {
			parent = p.b.Resolver.RelationByID(key.Parent)
		}
		if part := slices.Index(own, at); part >= 0 && parent != nil && !parent.RowSecurity.OrEmpty().Enabled {
			stored := parent.Ordinals(key.ParentColumns)
			sameTypes := slices.EqualFunc(own, stored, func(a, b int) bool { return arrow.TypeEqual(t.Columns[a].Type, parent.Columns[b].Type) })
			if sameTypes && typecheck.MayBePadded(&parent.Columns[stored[part]]) {
				return paddingModel{parent, stored, own, part, true}
			}
		}
	}
	for _, key := range t.UniqueKeys() {
		if part := slices.Index(key, at); part >= 0 {
			return paddingModel{t, key, key, part, true}
		}
	}
	return paddingModel{table: t, stored: []int{at}}
}

// scan returns the model's columns, in the rows that the policies show.
func (m paddingModel) scan(b *binder) (planner.Node, error) {
	policies, err := b.Policies(m.table, -1)
	if err != nil {
		return nil, err
	}
	_, all := querybind.TableRelation(m.table, -1)
	rows, err := policies.Restrict(&planner.Scan{Table: m.table, Alias: m.table.Name, Projection: all}, privilege.Select)
	if err != nil {
		return nil, err
	}
	var columns []planner.Expr
	for _, at := range m.stored {
		columns = append(columns, planner.ColumnOf(rows.Schema(), at))
	}
	if m.isKey {
		return projected(rows, columns...), nil
	}
	return &planner.Limit{Input: projected(rows, columns...), Limit: paddingSample}, nil
}

// allArePadded returns one row, which is true if all texts of a column have a length, and some end in a space.
func allArePadded(stored planner.Node, column int, length planner.Expr) planner.Node {
	text := planner.ColumnOf(stored.Schema(), column)
	found := &planner.Aggregate{
		Input: projected(stored, callOf("=", catalog.Boolean, lengthOf(text), length), endsInSpace(text)),
		Calls: []planner.AggCall{
			{Func: planner.BoolAnd, Arg: 0, DataType: catalog.Boolean, Name: "full"},
			{Func: planner.BoolOr, Arg: 1, DataType: catalog.Boolean, Name: "spaces"},
		},
	}
	return projected(found, planner.And(ir.Identity(found).Exprs...))
}

// paddedKeys returns the distinct trimmed keys of which one part ends in a space, and then that part as it is stored.
func paddedKeys(stored planner.Node, part int) planner.Node {
	parts := ir.Identity(stored).Exprs
	text := parts[part]
	keys := &planner.Aggregate{Calls: []planner.AggCall{{Func: planner.Max, Arg: len(parts), DataType: catalog.Text, Name: "stored"}}}
	for i := range parts {
		parts[i], keys.GroupBy = trimmed(parts[i]), append(keys.GroupBy, i)
	}
	keys.Input = projected(&planner.Filter{Input: stored, Predicate: endsInSpace(text)}, append(parts, text)...)
	return keys
}

func projected(rows planner.Node, exprs ...planner.Expr) planner.Node {
	return &planner.Project{Input: rows, Exprs: exprs, Names: slices.Repeat([]string{"padding"}, len(exprs))}
}

func callOf(name string, result arrow.DataType, args ...planner.Expr) planner.Expr {
	return &planner.Call{Func: name, Args: args, DataType: result, Null: slices.ContainsFunc(args, planner.Expr.Nullable)}
}

func trimmed(e planner.Expr) planner.Expr {
	if !sqltype.IsText(e.Type()) {
		return e
	}
	return callOf("rtrim", catalog.Text, e)
}

func lengthOf(text planner.Expr) planner.Expr { return callOf("length", catalog.Integer, text) }

func endsInSpace(text planner.Expr) planner.Expr {
	return callOf("<>", catalog.Boolean, text, trimmed(text))
}

func textLiteral(text string) planner.Expr {
	return &planner.Literal{Value: text, DataType: catalog.Text}
}

func textIf(condition, then, otherwise planner.Expr) planner.Expr {
	return &planner.Case{Whens: []planner.When{{Cond: condition, Then: then}}, Else: otherwise, DataType: catalog.Text}
}

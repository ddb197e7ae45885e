package bind

import (
	"maps"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/typecheck"
)

// Release 0.4 stored a CHAR(n) as a VARCHAR(n), with whatever padding its writer had given. Today's CHAR(n) has lost
// that padding, so it would become another key in such a column. Only the stored values tell how to spell it.

const (
	// paddingSample is the number of rows that show whether a column is padded.
	paddingSample = 1024
	// maxKeyLookups bounds the rows of VALUES whose keys become a filter of the scan.
	maxKeyLookups = 64
)

// assignedColumns has the ordinals of the columns that may be padded, and to which a statement assigns a CHAR.
type assignedColumns map[int]bool

// note does nothing if a is nil. CASE and the like drop the length of a CHAR.
func (a assignedColumns) note(t *catalog.Table, at int, value planner.Expr) {
	if a == nil || !typecheck.MayBePadded(&t.Columns[at]) || typecheck.IsUntyped(value) || !pgtypes.IsCharacter(value.Type()) {
		return
	}
	if length, _ := pgtypes.CharacterLength(value.Type()); length == 0 || length == t.Columns[at].MaxLength {
		a[at] = true
	}
}

// padding restores the trailing spaces in the rows that a statement writes.
type padding struct {
	b        *binder
	table    *catalog.Table
	assigned assignedColumns
	first    int              // the position of the table's first column in the rows
	listed   [][]planner.Expr // the rows of a short VALUES list, or nil
	// assigns returns the condition under which a row gets a new value in a column. If it is nil, all rows do.
	assigns func(at int) planner.Expr
}

// restore returns the rows in their order, with each value of a CHAR spelled as the table spells it.
func (p padding) restore(rows planner.Node) planner.Node {
	if len(p.assigned) == 0 {
		return rows
	}
	if values, ok := rows.(*planner.Values); ok && len(values.Rows) <= maxKeyLookups {
		p.listed = values.Rows
	}
	width := rows.Schema().NumFields()
	rows = &planner.Window{Input: rows, Calls: []planner.WindowCall{ir.RowNumber()}}
	for _, at := range slices.Sorted(maps.Keys(p.assigned)) {
		rows = p.restoreColumn(rows, at)
	}
	return ir.FirstColumns(&planner.Sort{Input: rows, Keys: []planner.SortKey{{Column: width}}, Limit: -1}, width)
}

// restoreColumn pads a value if only its padded key is stored. It pads a value without a stored key if the sample is padded.
func (p padding) restoreColumn(rows planner.Node, at int) planner.Node {
	out, model := ir.Identity(rows), p.modelOf(at)
	row := out.Exprs[p.first:]
	spelled := row[at]
	if !model.table.RowSecurity.OrEmpty().Enabled { // The sample would tell of hidden rows.
		sample, length := &planner.Limit{Input: model.scan(), Limit: paddingSample}, typecheck.IntegerLiteral(p.table.Columns[at].MaxLength)
		out.Input = p.b.Build.Join(planner.CrossJoin, rows, allArePadded(sample, model.part, length), nil)
		spelled = textIf(planner.ColumnOf(out.Input.Schema(), len(out.Exprs)), p.spell(row, at, true), spelled)
	}
	if model.isKey {
		for _, padded := range []bool{true, false} { // The last match wins.
			width, keys := out.Input.Schema().NumFields(), p.storedKeys(model, padded)
			var equal []planner.Expr
			for i, own := range model.own {
				equal = append(equal, callOf("=", catalog.Boolean, p.spell(row, own, padded), ir.Column(width+i, keys.Schema().Field(i))))
			}
			out.Input = p.b.Build.Join(planner.LeftJoin, out.Input, keys, equal)
			found := planner.ColumnOf(out.Input.Schema(), width+model.part)
			spelled = textIf(&planner.Call{Func: "is not null", Args: []planner.Expr{found}, DataType: catalog.Boolean}, found, spelled)
		}
	}
	if p.assigns != nil {
		spelled = textIf(p.assigns(at), spelled, row[at])
	}
	row[at] = spelled
	return out
}

// spell returns a value of a row, with or without the padding of a CHAR.
func (p padding) spell(row []planner.Expr, at int, padded bool) planner.Expr {
	if !padded || !p.assigned[at] {
		return row[at]
	}
	length := typecheck.IntegerLiteral(p.table.Columns[at].MaxLength)
	width := &planner.Call{Func: "greatest", Args: []planner.Expr{lengthOf(row[at]), length}, DataType: catalog.Integer}
	return callOf("rpad", catalog.Text, row[at], width, textLiteral(" ")) // A longer text must fail, so it is not truncated.
}

// storedKeys returns the model's keys. It looks up those of a short VALUES list, so that a small write reads no others.
func (p padding) storedKeys(model paddingModel, padded bool) planner.Node {
	keys := model.scan()
	var conditions []planner.Expr
	for i, own := range model.own {
		var equal []planner.Expr
		for _, row := range p.listed {
			if planner.IsVolatile(row[own]) {
				break
			}
			if value, err := p.b.Build.Fold(p.spell(row, own, padded)); err == nil { // The write itself reports a bad value.
				equal = append(equal, callOf("=", catalog.Boolean, planner.ColumnOf(keys.Schema(), i), value))
			}
		}
		if len(equal) > 0 && len(equal) == len(p.listed) {
			conditions = append(conditions, planner.Or(equal...))
		}
	}
	if conditions == nil {
		return keys
	}
	return &planner.Filter{Input: keys, Predicate: planner.And(conditions...)}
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
		if part := slices.Index(own, at); part >= 0 && parent != nil {
			stored := parent.Ordinals(key.ParentColumns)
			sameTypes := slices.EqualFunc(own, stored, func(a, b int) bool { return arrow.TypeEqual(t.Columns[a].Type, parent.Columns[b].Type) })
			if sameTypes && typecheck.MayBePadded(&parent.Columns[stored[part]]) {
				return paddingModel{parent, stored, own, part, true}
			}
		}
	}
	for _, key := range t.UniqueKeys() {
		if part := slices.Index(key, at); part >= 0 && isAlwaysUnique(t, key) {
			return paddingModel{t, key, key, part, true}
		}
	}
	return paddingModel{table: t, stored: []int{at}}
}

// isAlwaysUnique reports whether a key has no duplicates even inside a transaction. A join with them would repeat rows.
func isAlwaysUnique(t *catalog.Table, key []int) bool {
	return slices.Equal(key, t.PrimaryKey) || slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool {
		isEnforced := x.Unique && !x.NotValid && !x.Deferral.Deferrable()
		return isEnforced && !x.Computed() && slices.Equal(t.Ordinals(x.Columns), key)
	})
}

// scan returns the model's columns. Like the check of a key, it ignores policies.
func (m paddingModel) scan() planner.Node {
	t := *m.table
	t.RowSecurity = nil
	return &planner.Scan{Table: &t, Alias: t.Name, Projection: slices.Clone(m.stored)}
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

func projected(rows planner.Node, exprs ...planner.Expr) planner.Node {
	return &planner.Project{Input: rows, Exprs: exprs, Names: slices.Repeat([]string{"padding"}, len(exprs))}
}

func callOf(name string, result arrow.DataType, args ...planner.Expr) planner.Expr {
	return &planner.Call{Func: name, Args: args, DataType: result, Null: slices.ContainsFunc(args, planner.Expr.Nullable)}
}

func lengthOf(text planner.Expr) planner.Expr { return callOf("length", catalog.Integer, text) }

func endsInSpace(text planner.Expr) planner.Expr {
	return callOf("<>", catalog.Boolean, text, callOf("rtrim", catalog.Text, text))
}

func textLiteral(text string) planner.Expr {
	return &planner.Literal{Value: text, DataType: catalog.Text}
}

func textIf(condition, then, otherwise planner.Expr) planner.Expr {
	return &planner.Case{Whens: []planner.When{{Cond: condition, Then: then}}, Else: otherwise, DataType: catalog.Text}
}

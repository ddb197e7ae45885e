package decorrelate

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
)

// Values returns the plan of a VALUES list, whose rows keep their order. A row that contains a subquery becomes a branch
// of a union. The branches run concurrently, so the rows are numbered and sorted again. Volatile values without a
// subquery stay in one list that is joined by the number, so that nextval also follows the order.
func (d *Decorrelator) Values(v *planner.Values) (planner.Node, error) {
	if len(v.Rows) < 2 || !slices.ContainsFunc(v.Rows, rowHasSubquery) {
		return d.unionOfRows(v)
	}
	width := v.Fields.NumFields()
	node, err := d.unionOfRows(numberedPart(v, func(e planner.Expr) bool { return !isPlainVolatile(e) }))
	if err != nil {
		return nil, err
	}
	volatileRows := make([][]*planner.Literal, width) // by column
	for i, row := range v.Rows {
		for c, e := range row {
			if isPlainVolatile(e) {
				volatileRows[c] = append(volatileRows[c], rowNumber(i))
			}
		}
	}
	if slices.ContainsFunc(volatileRows, func(rows []*planner.Literal) bool { return rows != nil }) {
		volatile := numberedPart(v, isPlainVolatile)
		number := volatile.Fields.Field(width)
		same := &planner.Call{Func: "=", DataType: catalog.Boolean, Args: []planner.Expr{ir.Column(width, number), ir.Column(2*width+1, number)}}
		node = d.build.Join(planner.InnerJoin, node, volatile, []planner.Expr{same})
	}
	p := ir.Identity(&planner.Sort{Input: node, Keys: []planner.SortKey{{Column: width}}, Limit: -1})
	columns := p.Exprs
	p.Exprs, p.Names = slices.Clone(columns[:width]), p.Names[:width]
	for c, rows := range volatileRows {
		if len(rows) == len(v.Rows) {
			p.Exprs[c] = columns[width+1+c]
		} else if len(rows) > 0 {
			when := planner.When{Cond: &planner.InList{Arg: columns[width], List: rows}, Then: columns[width+1+c]}
			p.Exprs[c] = &planner.Case{Whens: []planner.When{when}, Else: columns[c], DataType: columns[c].Type()}
		}
	}
	return p, nil
}

func rowHasSubquery(row []planner.Expr) bool { return slices.ContainsFunc(row, HasSubquery) }

func isPlainVolatile(e planner.Expr) bool { return planner.IsVolatile(e) && !HasSubquery(e) }

func rowNumber(i int) *planner.Literal {
	return &planner.Literal{Value: int64(i), DataType: catalog.BigInt}
}

// numberedPart returns v with NULL for the values that keep rejects, and with the row's number as the last column.
func numberedPart(v *planner.Values, keep func(planner.Expr) bool) *planner.Values {
	fields, rows := v.Fields.Fields(), make([][]planner.Expr, len(v.Rows))
	for i, row := range v.Rows {
		rows[i] = append(slices.Clone(row), rowNumber(i))
		for c, e := range row {
			if !keep(e) {
				rows[i][c], fields[c].Nullable = &planner.Literal{DataType: e.Type()}, true
			}
		}
	}
	return &planner.Values{Fields: arrow.NewSchema(append(fields, arrow.Field{Name: "order", Type: catalog.BigInt}), nil), Rows: rows}
}

// unionOfRows returns the rows of v in no order.
func (d *Decorrelator) unionOfRows(v *planner.Values) (planner.Node, error) {
	var branches []planner.Node
	for rows := v.Rows; len(rows) > 0; {
		plain := slices.IndexFunc(rows, rowHasSubquery)
		if plain < 0 {
			plain = len(rows)
		}
		if plain > 0 {
			branches, rows = append(branches, &planner.Values{Fields: v.Fields, Rows: rows[:plain]}), rows[plain:]
			continue
		}
		p := &planner.Project{Input: ir.OneRow()}
		for i, e := range rows[0] {
			var err error
			p.Input, e, err = d.Attach(p.Input, e)
			if err != nil {
				return nil, err
			}
			p.Exprs, p.Names = append(p.Exprs, e), append(p.Names, v.Fields.Field(i).Name)
		}
		branches, rows = append(branches, p), rows[1:]
	}
	if len(branches) == 1 {
		return branches[0], nil
	}
	return &planner.Union{Branches: branches}, nil
}

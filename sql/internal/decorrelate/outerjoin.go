package decorrelate

import (
	"skein/planner"
	"skein/sql/internal/ir"
)

// OuterJoin builds an outer join. The hard conditions contain subqueries, and the plain
// ones do not. A subquery that refers to one input is computed on that input. For a
// subquery that refers to both, the matching pairs are computed first and then joined to
// the preserved input.
func (d *Decorrelator) OuterJoin(kind planner.JoinKind, left, right planner.Node, leftWidth, rightWidth int, plain, hard []planner.Expr) (planner.Node, error) {
	sides := [2]planner.Node{left, right}
	low := [2]int{0, leftWidth}
	var both []planner.Expr
	for _, c := range hard {
		side := -1
		for i, high := range [2]int{leftWidth, leftWidth + rightWidth} {
			if planner.ColumnsWithin(c, low[i], high) {
				side = i
			}
		}
		if side < 0 {
			both = append(both, c)
			continue
		}
		node, value, err := d.Attach(sides[side], planner.ShiftColumns(c, -low[side]))
		if err != nil {
			return nil, err
		}
		var at int
		sides[side], at = withColumn(node, value)
		// The added column gets a temporary, very high ordinal, until the widths of both inputs are final.
		plain = append(plain, &planner.Column{Index: tempOrdinal + side*tempOrdinal + at, Name: "condition", DataType: value.Type(), Null: value.Nullable()})
	}
	lw := ir.Width(sides[0])
	for i, c := range plain {
		plain[i] = planner.MapColumns(c, func(c *planner.Column) planner.Expr {
			switch {
			case c.Index >= 2*tempOrdinal:
				return planner.ShiftColumns(c, lw-2*tempOrdinal)
			case c.Index >= tempOrdinal:
				return planner.ShiftColumns(c, -tempOrdinal)
			case c.Index >= leftWidth:
				return planner.ShiftColumns(c, lw-leftWidth)
			}
			return c
		})
	}
	if len(both) > 0 {
		for i, c := range both {
			both[i] = ir.ShiftColumnsFrom(c, leftWidth, lw-leftWidth)
		}
		node, err := d.matchedFirst(kind, sides[0], sides[1], plain, both)
		if err != nil {
			return nil, err
		}
		return pickColumns(node, append(interval(0, leftWidth), interval(lw, lw+rightWidth)...)), nil
	}
	joined := d.build.Join(kind, sides[0], sides[1], plain)
	return pickColumns(joined, append(interval(0, leftWidth), interval(lw, lw+rightWidth)...)), nil
}

// tempOrdinal is an offset for temporary ordinals. It exceeds the ordinals of any join's columns.
const tempOrdinal = 1 << 24

// pickColumns projects a node to some of its columns.
func pickColumns(n planner.Node, columns []int) planner.Node {
	schema := n.Schema()
	p := &planner.Project{Input: n}
	for _, c := range columns {
		p.Exprs, p.Names = append(p.Exprs, planner.ColumnOf(schema, c)), append(p.Names, schema.Field(c).Name)
	}
	return p
}

// matchedFirst builds a left or right join whose hard conditions have subqueries over both sides. It numbers the rows
// of the preserved side, finds the matching pairs with an inner join, and joins those pairs to the preserved rows by
// number.
func (d *Decorrelator) matchedFirst(kind planner.JoinKind, left, right planner.Node, plain, hard []planner.Expr) (planner.Node, error) {
	kept, width := left, ir.Width(left)
	if kind == planner.RightJoin {
		kept = right
	}
	if kind == planner.FullJoin || Correlated(kept) {
		return nil, d.report.Unsupported(d.report.LocationOf(hard[0]), "a subquery over both sides of an outer join of this kind")
	}
	numbered := d.build.NewCTE("", &planner.Window{Input: kept, Calls: []planner.WindowCall{ir.RowNumber()}}).Scan()
	own := kept.Schema().NumFields()
	number := ir.Column(own, numbered.Schema().Field(own))
	if kind == planner.LeftJoin {
		for i, c := range plain {
			plain[i] = ir.ShiftColumnsFrom(c, width, 1)
		}
		for i, c := range hard {
			hard[i] = ir.ShiftColumnsFrom(c, width, 1)
		}
		left = numbered
	} else {
		right = numbered
	}
	inner := d.build.Join(planner.InnerJoin, left, right, plain)
	total := inner.Schema().NumFields()
	matched, err := d.Filter(inner, d.build.Combine("and", hard, -1))
	if err != nil {
		return nil, err
	}
	matched = ir.FirstColumns(matched, total)
	if kind == planner.LeftJoin {
		key := planner.JoinKey{Left: own, Right: own}
		join := &planner.Join{Kind: planner.LeftJoin, Left: numbered, Right: matched, On: []planner.JoinKey{key}}
		return pickColumns(join, append(interval(0, own), interval(own+1+own+1, own+1+total)...)), nil
	}
	key := planner.JoinKey{Left: total - 1, Right: number.Index}
	join := &planner.Join{Kind: planner.RightJoin, Left: matched, Right: numbered, On: []planner.JoinKey{key}}
	return pickColumns(join, append(interval(0, width), interval(total, total+own)...)), nil
}

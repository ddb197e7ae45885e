package ir

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
	"skein/sqlstate"
)

// maxOrderKeys bounds the keys of an Order. Joins and unions add up those of their inputs.
const maxOrderKeys = 1024

// Order is the order that the rows of a plan have if each subquery runs once per outer row. The
// joins that replace subqueries do not keep it, so an operator that relies on it must sort by its keys.
type Order struct {
	// Source is the Sort or Window that orders the rows. It is nil if their only order is that in which a set-returning
	// function, VALUES or UNION ALL produces them.
	Source planner.Node
	// Joined says that the rows pass through the join of a subquery.
	Joined bool
	// Rows builds the plan with the keys as columns, which may follow its own. It leaves the rows unsorted.
	Rows func() (planner.Node, []planner.SortKey, error)
}

// Keyed returns the Rows of o, which is the order of n. It returns n if o is nil.
func (o *Order) Keyed(n planner.Node) (planner.Node, []planner.SortKey, error) {
	if o == nil {
		return n, nil, nil
	}
	rows, keys, err := o.Rows()
	if len(keys) > maxOrderKeys {
		err = sqlstate.New(sqlstate.ProgramLimitExceeded, "the order of a subquery has more than %d keys", maxOrderKeys).
			WithHint("Give the outermost subquery an ORDER BY.")
	}
	return rows, keys, err
}

// Sorted is Keyed with a Sort on top.
func (o *Order) Sorted(n planner.Node) (planner.Node, error) {
	rows, keys, err := o.Keyed(n)
	if o == nil || err != nil {
		return rows, err
	}
	return &planner.Sort{Input: rows, Keys: keys, Limit: -1}, nil
}

// resorted sorts the result of o.Rows again, if the order came from a Sort.
func (o *Order) resorted(rows planner.Node, keys []planner.SortKey) planner.Node {
	if _, lost := o.Source.(*planner.Sort); lost {
		return &planner.Sort{Input: rows, Keys: keys, Limit: -1}
	}
	return rows
}

// through returns the order of an operator whose input has the order o, which may be nil.
func (o *Order) through(rebuild func(planner.Node, []planner.SortKey) (planner.Node, []planner.SortKey)) *Order {
	if o == nil {
		return nil
	}
	return &Order{Source: o.Source, Joined: o.Joined, Rows: func() (planner.Node, []planner.SortKey, error) {
		rows, keys, err := o.Keyed(nil)
		if err == nil {
			rows, keys = rebuild(rows, keys)
		}
		return rows, keys, err
	}}
}

// CombineOrders returns an order that is composed of parts, or nil if all parts are nil.
func CombineOrders(parts []*Order, rows func() (planner.Node, []planner.SortKey, error)) (out *Order) {
	for _, o := range parts {
		if o != nil {
			out = cmp.Or(out, &Order{Rows: rows})
			out.Source, out.Joined = cmp.Or(out.Source, o.Source), out.Joined || o.Joined
		}
	}
	return out
}

func orderBy(source, n planner.Node, keys []planner.SortKey) *Order {
	return &Order{Source: source, Rows: func() (planner.Node, []planner.SortKey, error) { return n, keys, nil }}
}

// orders is what a Builder has recorded about the order of rows, beyond what the operators show.
type orders struct {
	subqueryJoins map[*planner.Join]bool
	declared      map[planner.Node]func(anyJoin bool) *Order
	commons       map[commonOrder]*Order
}

type commonOrder struct {
	id      planner.CommonID
	anyJoin bool
}

// NoteSubqueryJoins notes that the joins by which n extends outer stand for subqueries, and so keep
// the order of outer.
func (b *Builder) NoteSubqueryJoins(n, outer planner.Node) {
	for ; n != outer && len(n.Inputs()) > 0; n = n.Inputs()[0] {
		if join, ok := n.(*planner.Join); ok {
			b.orders.subqueryJoins[join] = true
		}
	}
}

// DeclareOrder makes OrderOf call order for n.
func (b *Builder) DeclareOrder(n planner.Node, order func(anyJoin bool) *Order) {
	b.orders.declared[n] = order
}

// OrderOf returns the order of n, or nil if it has none. The inner and left joins of FROM keep the order of an input
// that a subquery's join has reordered. With anyJoin, they keep the order of any sorted input.
func (b *Builder) OrderOf(n planner.Node, anyJoin bool) *Order {
	if declared := b.orders.declared[n]; declared != nil {
		return declared(anyJoin)
	}
	switch n := n.(type) {
	case *planner.Sort:
		return orderBy(n, n.Input, n.Keys)
	case *planner.Limit:
		return b.limitOrder(n, anyJoin)
	case *planner.Filter:
		return b.OrderOf(n.Input, anyJoin).through(func(in planner.Node, keys []planner.SortKey) (planner.Node, []planner.SortKey) {
			return &planner.Filter{Input: in, Predicate: n.Predicate}, keys
		})
	case *planner.Barrier:
		return b.OrderOf(n.Input, anyJoin).through(func(in planner.Node, keys []planner.SortKey) (planner.Node, []planner.SortKey) {
			return &planner.Barrier{Input: in}, keys
		})
	case *planner.Project:
		return b.projectOrder(n, anyJoin)
	case *planner.Window:
		return b.windowOrder(n, anyJoin)
	case *planner.Unnest:
		return b.unnestOrder(n, anyJoin)
	case *planner.Join:
		return b.joinOrder(n, anyJoin)
	case *planner.Values:
		return valuesOrder(n)
	case *planner.Union:
		return b.unionOrder(n, anyJoin)
	case *planner.CommonScan:
		key := commonOrder{n.ID, anyJoin}
		if _, known := b.orders.commons[key]; !known {
			b.orders.commons[key] = b.sharedOrder(b.CTE(n.ID), anyJoin)
		}
		return b.orders.commons[key]
	}
	return nil
}

func (b *Builder) limitOrder(n *planner.Limit, anyJoin bool) *Order {
	if sort, ok := n.Input.(*planner.Sort); ok {
		return orderBy(sort, n, sort.Keys)
	}
	o := b.OrderOf(n.Input, anyJoin)
	return o.through(func(in planner.Node, keys []planner.SortKey) (planner.Node, []planner.SortKey) {
		out := &planner.Limit{Input: o.resorted(in, keys), Limit: n.Limit, Offset: n.Offset}
		if b.LimitCopied != nil {
			b.LimitCopied(n, out)
		}
		return out, keys
	})
}

func (b *Builder) projectOrder(n *planner.Project, anyJoin bool) *Order {
	o := b.OrderOf(n.Input, anyJoin)
	return o.through(func(in planner.Node, keys []planner.SortKey) (planner.Node, []planner.SortKey) {
		if slices.ContainsFunc(n.Exprs, planner.IsVolatile) { // nextval numbers the rows in their order
			in = o.resorted(in, keys)
		}
		p, schema := &planner.Project{Input: in, Exprs: slices.Clone(n.Exprs), Names: slices.Clone(n.Names)}, in.Schema()
		keys = slices.Clone(keys)
		for i, k := range keys {
			column := planner.ColumnOf(schema, k.Column)
			keys[i].Column = slices.IndexFunc(p.Exprs, func(e planner.Expr) bool { return planner.EqualExpr(e, column) })
			if keys[i].Column < 0 {
				keys[i].Column, p.Exprs, p.Names = len(p.Exprs), append(p.Exprs, column), append(p.Names, column.Name)
			}
		}
		return p, keys
	})
}

// windowOrder is the window's own order if it has one, as in PostgreSQL.
func (b *Builder) windowOrder(n *planner.Window, anyJoin bool) *Order {
	if len(n.OrderBy) > 0 {
		var keys []planner.SortKey
		for _, c := range n.PartitionBy {
			keys = append(keys, planner.SortKey{Column: c})
		}
		return orderBy(n, n, append(keys, n.OrderBy...))
	}
	o := b.OrderOf(n.Input, anyJoin)
	return o.through(func(in planner.Node, keys []planner.SortKey) (planner.Node, []planner.SortKey) {
		return MoveToEnd(planner.Rebuild(n, []planner.Node{o.resorted(in, keys)}, nil), Width(n.Input), Width(in), keys)
	})
}

func (b *Builder) unnestOrder(n *planner.Unnest, anyJoin bool) *Order {
	position := []planner.SortKey{{Column: Width(n.Input)}}
	if b.singleRow(n.Input) {
		return orderBy(nil, n, position)
	}
	return b.OrderOf(n.Input, anyJoin).through(func(in planner.Node, keys []planner.SortKey) (planner.Node, []planner.SortKey) {
		// The keys are copied, because one may be a list, which the Unnest replaces.
		p, passed := Identity(in), n.Passed()
		columns, out := p.Exprs, slices.Clone(keys)
		p.Exprs, p.Names = slices.Clone(p.Exprs[:Width(n.Input)]), p.Names[:Width(n.Input)]
		for i, k := range keys {
			p.Exprs, p.Names = slices.Insert(p.Exprs, passed+i, columns[k.Column]), slices.Insert(p.Names, passed+i, "order")
			out[i].Column = passed + i
		}
		return MoveToEnd(n.Over(p), passed, passed+len(keys), append(out, planner.SortKey{Column: len(p.Exprs)}))
	})
}

// singleRow is like AtMostOneRow, and looks through the joins that stand for subqueries.
func (b *Builder) singleRow(n planner.Node) bool {
	switch n := n.(type) {
	case *planner.Project:
		return b.singleRow(n.Input)
	case *planner.Barrier:
		return b.singleRow(n.Input)
	case *planner.Join:
		return b.orders.subqueryJoins[n] && b.singleRow(n.Left)
	}
	return b.AtMostOneRow(n)
}

func (b *Builder) joinOrder(n *planner.Join, anyJoin bool) *Order {
	subquery := b.orders.subqueryJoins[n]
	var sides [2]*Order
	if subquery {
		sides[0] = b.OrderOf(n.Left, anyJoin)
	} else if n.Kind == planner.InnerJoin || n.Kind == planner.CrossJoin || n.Kind == planner.LeftJoin {
		for i, in := range n.Inputs() {
			if o := b.OrderOf(in, anyJoin); o != nil && o.Source != nil && (anyJoin || o.Joined) && !b.AtMostOneRow(in) {
				sides[i] = o
			}
		}
	}
	o := CombineOrders(sides[:], func() (planner.Node, []planner.SortKey, error) {
		left, keys, leftErr := sides[0].Keyed(n.Left)
		right, rightKeys, err := sides[1].Keyed(n.Right)
		if err = cmp.Or(leftErr, err); err != nil {
			return nil, nil, err
		}
		own, width := Width(n.Left), Width(left)
		join := &planner.Join{Kind: n.Kind, Left: left, Right: right, On: n.On}
		if n.Residual != nil {
			join.Residual = ShiftColumnsFrom(n.Residual, own, width-own)
		}
		b.orders.subqueryJoins[join] = subquery
		rows, keys := MoveToEnd(join, own, width, slices.Concat(keys, ShiftKeys(rightKeys, width)))
		return rows, keys, nil
	})
	if o != nil {
		o.Joined = true
	}
	return o
}

func valuesOrder(n *planner.Values) *Order {
	if len(n.Rows) < 2 {
		return nil
	}
	return &Order{Rows: func() (planner.Node, []planner.SortKey, error) {
		out := &planner.Values{Fields: arrow.NewSchema(append(n.Fields.Fields(), arrow.Field{Name: "order", Type: catalog.Integer}), nil)}
		for i, row := range n.Rows {
			out.Rows = append(out.Rows, append(slices.Clip(row), &planner.Literal{Value: int64(i), DataType: catalog.Integer}))
		}
		return out, []planner.SortKey{{Column: n.Fields.NumFields()}}, nil
	}}
}

// unionOrder orders by the number of the branch, and then by each branch's keys, which are NULL in the other branches.
func (b *Builder) unionOrder(n *planner.Union, anyJoin bool) *Order {
	parts := make([]*Order, len(n.Branches))
	for i, branch := range n.Branches {
		parts[i] = b.OrderOf(branch, anyJoin)
	}
	return CombineOrders(append(parts, &Order{}), func() (planner.Node, []planner.SortKey, error) {
		width, out := Width(n), &planner.Union{}
		keys, nulls := []planner.SortKey{{Column: width}}, []planner.Expr(nil)
		branches := make([]*planner.Project, len(parts))
		for i, o := range parts {
			rows, own, err := o.Keyed(n.Branches[i])
			if err != nil {
				return nil, nil, err
			}
			p := Identity(rows)
			columns := p.Exprs
			p.Exprs = slices.Concat(columns[:width], []planner.Expr{&planner.Literal{Value: int64(i), DataType: catalog.Integer}}, nulls)
			for _, k := range own {
				column := columns[k.Column]
				k.Column = len(p.Exprs)
				keys, p.Exprs, nulls = append(keys, k), append(p.Exprs, column), append(nulls, &planner.Literal{DataType: column.Type()})
			}
			branches[i] = p
		}
		for _, p := range branches {
			p.Exprs = append(p.Exprs, nulls[len(p.Exprs)-width-1:]...)
			p.Names = append(p.Names[:width], slices.Repeat([]string{"order"}, len(keys))...)
			out.Branches = append(out.Branches, p)
		}
		return out, keys, nil
	})
}

// sharedOrder returns the order of a shared subplan. A new subplan computes the rows with their sort keys, and c is
// changed to read it, so that the rows are still computed only once.
func (b *Builder) sharedOrder(c *planner.Common, anyJoin bool) *Order {
	o := b.OrderOf(c.Input, anyJoin)
	var keyed *planner.Common
	var keys []planner.SortKey
	return CombineOrders([]*Order{o}, func() (planner.Node, []planner.SortKey, error) {
		if keyed == nil {
			// A call of OrderOf with the other value of anyJoin may have changed c in the meantime.
			rows, found, err := b.OrderOf(c.Input, anyJoin).Keyed(c.Input)
			if err != nil {
				return nil, nil, err
			}
			if keys = found; c.Name != "" { // Another reader of the WITH query may rely on the order without sorting.
				rows = o.resorted(rows, keys)
			}
			keyed = &planner.Common{ID: b.NewCTEID(), Name: c.Name, Input: rows, Keep: c.Keep}
			c.Input, c.Keep = FirstColumns(keyed.Scan(), Width(c.Input)), false
			b.commons = append(b.commons, keyed)
			b.orders.commons[commonOrder{keyed.ID, false}] = orderBy(o.Source, keyed.Scan(), keys)
			b.orders.commons[commonOrder{keyed.ID, true}] = orderBy(o.Source, keyed.Scan(), keys)
		}
		return keyed.Scan(), keys, nil
	})
}

// MoveToEnd moves the columns of n in [low, high) after the others, and adjusts the ordinals of keys.
func MoveToEnd(n planner.Node, low, high int, keys []planner.SortKey) (planner.Node, []planner.SortKey) {
	p := Identity(n)
	p.Exprs = slices.Concat(p.Exprs[:low], p.Exprs[high:], p.Exprs[low:high])
	p.Names = slices.Concat(p.Names[:low], p.Names[high:], p.Names[low:high])
	keys = slices.Clone(keys)
	for i, k := range keys {
		if k.Column >= high {
			keys[i].Column -= high - low
		} else if k.Column >= low {
			keys[i].Column += len(p.Exprs) - high
		}
	}
	return p, keys
}

// ShiftKeys returns keys with by added to their ordinals.
func ShiftKeys(keys []planner.SortKey, by int) []planner.SortKey {
	keys = slices.Clone(keys)
	for i := range keys {
		keys[i].Column += by
	}
	return keys
}

// WithOrdinality adds a column that numbers the rows of a query in their order.
func (b *Builder) WithOrdinality(n planner.Node) (planner.Node, error) {
	rows, keys, err := b.OrderOf(n, true).Keyed(n)
	if err != nil {
		return nil, err
	}
	numbered := &planner.Window{Input: rows, OrderBy: keys, Calls: []planner.WindowCall{RowNumber()}}
	p := Identity(&planner.Sort{Input: numbered, Keys: []planner.SortKey{{Column: Width(rows)}}, Limit: -1})
	p.Exprs, p.Names = append(p.Exprs[:Width(n)], p.Exprs[Width(rows)]), append(p.Names[:Width(n)], "ordinality")
	return p, nil
}

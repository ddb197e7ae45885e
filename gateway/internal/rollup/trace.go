package rollup

import (
	"fmt"
	"slices"

	"skein/catalog"
	"skein/exec"
	"skein/planner"
	"skein/sqlstate"
)

const (
	// maxSteps bounds the nodes that a trace visits. A chain of WITH queries can double them at each step.
	maxSteps = 10_000

	periodHint = "Compute the period from a table's column with date_trunc, date_bin, time_bucket or a cast to date, and group by it."
	readerHint = "Move that part into the query that reads the view."
)

// tracer follows the period from the result of a query down to its scans.
type tracer struct {
	Periods
	commons  map[planner.CommonID]planner.Node
	lookedUp map[planner.Node]bool
	steps    int
}

// trace finds the origins of period, which is an expression over the columns of n.
func (t *tracer) trace(n planner.Node, period planner.Expr) error {
	t.steps++
	if t.steps > maxSteps {
		return Refuse(t.view, "its query is too large", readerHint)
	}
	switch n := n.(type) {
	case *planner.With:
		for _, c := range n.Commons {
			t.commons[c.ID] = c.Input
		}
		return t.trace(n.Main, period)
	case *planner.CommonScan:
		return t.trace(t.commons[n.ID], renumber(period, from(n.Columns)))
	case *planner.Scan:
		return t.addOrigin(n, period)
	case *planner.Project:
		if _, small := planner.Inlining(period, n.Exprs); !small {
			return Refuse(t.view, "its expression is too large", periodHint)
		}
		return t.trace(n.Input, planner.MapColumns(period, func(c *planner.Column) planner.Expr { return n.Exprs[c.Index] }))
	case *planner.Join:
		return t.traceJoin(n, period)
	}
	period, err := t.inInputs(n, period)
	for _, input := range n.Inputs() {
		if err == nil {
			err = t.trace(input, period)
		}
	}
	return err
}

// inInputs returns the period over the columns of each input of n, unless n mixes the rows of several periods.
func (t *tracer) inInputs(n planner.Node, period planner.Expr) (planner.Expr, error) {
	const limited = "LIMIT or OFFSET chooses among the rows of all periods"
	var below planner.Expr
	why, hint := "it does not come from a table", periodHint
	switch n := n.(type) {
	case *planner.Filter, *planner.Barrier, *planner.Union:
		below = period
	case *planner.Limit:
		why, hint = limited, readerHint
	case *planner.Sort:
		if why, hint = limited, readerHint; n.Limit < 0 {
			below = period
		}
	case *planner.Unnest:
		below = renumber(period, between(0, n.Passed()))
	case *planner.Aggregate:
		below, why = renumber(period, from(n.GroupBy)), "it is no key of the GROUP BY"
	case *planner.Window:
		below = renumber(period, func(c int) (int, bool) { return c, slices.Contains(n.PartitionBy, c) })
		why, hint = "a window or DISTINCT ON spans several periods", "Add the period to its keys, or move it into the query that reads the view."
	}
	switch {
	case below != nil:
		return below, nil
	case hint == periodHint:
		return nil, t.noPeriod(why)
	}
	return nil, Refuse(t.view, why, hint)
}

// noPeriod returns the error for a column that is no rounded time of a row.
func (t *tracer) noPeriod(why string) error {
	if !t.view.HasEpochPeriods() {
		return Refuse(t.view, why, periodHint)
	}
	c := t.view.Columns[t.view.Freeze().Column]
	return sqlstate.New(sqlstate.DatatypeMismatch, "freeze_column %q has the type %s, but is no period that counts from 1970: %s", c.Name, catalog.TypeName(c.Type), why).
		WithHint("Name a timestamp or a date, or group by a number such as floor(extract(epoch FROM at) / 300) * 300.")
}

// traceJoin follows the period into its own side, and into the other one if the join's keys carry it there.
func (t *tracer) traceJoin(j *planner.Join, period planner.Expr) error {
	middle, partners := len(planner.OutputFields(j.Left)), map[int]int{}
	if sets, ok := j.Right.(*planner.Values); ok && j.Kind == planner.CrossJoin {
		if period = inAllSets(period, middle, sets); period == nil {
			return Refuse(t.view, "not every grouping set has it", readerHint)
		}
	}
	own, other, below := j.Left, j.Right, renumber(period, between(0, middle))
	onRight := below == nil && (j.Kind == planner.InnerJoin || j.Kind == planner.CrossJoin)
	if onRight {
		own, other, below = j.Right, j.Left, renumber(period, between(middle, len(planner.OutputFields(j))))
	}
	if below == nil || j.Kind == planner.FullJoin || j.Kind == planner.RightJoin {
		return Refuse(t.view, "it depends on both sides of a join", "Take the period from one table, which an outer join must have on its preserved side.")
	}
	if err := t.trace(own, below); err != nil {
		return err
	}
	for _, k := range j.On {
		if onRight {
			k.Left, k.Right = k.Right, k.Left
		}
		partners[k.Left] = k.Right
	}
	equal, known := renumber(below, func(c int) (int, bool) { at, ok := partners[c]; return at, ok }), len(t.origins)
	if equal == nil || t.trace(other, equal) != nil {
		t.origins = t.origins[:known]
		t.addLookups(other)
	}
	return nil
}

// inAllSets returns the period that every row of sets leads to, or nil if they differ. The columns of sets begin at first.
func inAllSets(period planner.Expr, first int, sets *planner.Values) (common planner.Expr) {
	for _, row := range sets.Rows {
		e, err := exec.Fold(planner.MapColumns(period, func(c *planner.Column) planner.Expr {
			if c.Index < first {
				return c
			}
			return row[c.Index-first]
		}))
		if err != nil || common != nil && !planner.EqualExpr(common, e) {
			return nil
		}
		common = e
	}
	return common
}

func (t *tracer) addOrigin(scan *planner.Scan, period planner.Expr) error {
	table := scan.Table
	switch {
	case scan.Files != nil || table.System || table.AsOf != 0:
		return Refuse(t.view, "it does not come from a stored table", "Load the rows into a table first.")
	case table.Kind() == catalog.KindMaterializedView:
		return Refuse(t.view, fmt.Sprintf("it comes from materialized view %s, which may lag", table.QualifiedName()),
			"Give freeze_after to the view that reads the table. The views above it keep their periods without that option.")
	}
	o := origin{table: table, period: renumber(period, from(scan.Projection))}
	if o.period == nil || !isPeriod(o.period) {
		return t.noPeriod("the end of a period is unknown")
	}
	if t.view.HasEpochPeriods() {
		if !isEpoch(o.period) {
			return t.noPeriod("it is not computed from a timestamp or a date")
		}
		o.unit = unitOf(o.period)
		if o.unit == 0 {
			return Refuse(t.view, "their unit is shorter than a microsecond, or too long", "Count in seconds, milliseconds or microseconds.")
		}
	}
	if scan.Filter != nil && !planner.IsVolatile(scan.Filter) {
		o.filter = renumber(scan.Filter, from(scan.Projection))
	}
	t.origins = append(t.origins, o)
	return nil
}

func (t *tracer) addLookups(n planner.Node) {
	if n == nil || t.lookedUp[n] {
		return
	}
	t.lookedUp[n] = true
	switch n := n.(type) {
	case *planner.Scan:
		t.lookups = append(t.lookups, n.Table)
	case *planner.CommonScan:
		t.addLookups(t.commons[n.ID])
	}
	for _, input := range n.Inputs() {
		t.addLookups(input)
	}
}

// numbering gives a column its position in another node, if it has one there.
type numbering func(column int) (int, bool)

func from(positions []int) numbering {
	return func(c int) (int, bool) {
		if c >= len(positions) {
			return 0, false
		}
		return positions[c], positions[c] >= 0
	}
}

func between(low, high int) numbering {
	return func(c int) (int, bool) { return c - low, low <= c && c < high }
}

// renumber returns nil if a column of e has no new position.
func renumber(e planner.Expr, position numbering) planner.Expr {
	complete := true
	e = planner.MapColumns(e, func(c *planner.Column) planner.Expr {
		at, ok := position(c.Index)
		complete = complete && ok
		return &planner.Column{Index: at, Name: c.Name, DataType: c.DataType, Null: true}
	})
	if !complete {
		return nil
	}
	return e
}

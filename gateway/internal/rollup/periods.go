// Package rollup finds out which rows of which tables make up each period of a rollup. It does no I/O.
// docs/internals/view-refresh.md says how refreshes and expiry use that.
package rollup

import (
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/exec/viewdelta"
	"skein/planner"
	"skein/sqlstate"
)

// Periods describes a query in which the result of each period depends on no row of another period.
type Periods struct {
	view    *catalog.Table
	origins []origin
	lookups []*catalog.Table // Any of their rows may contribute to any period.
}

// origin is a scan whose rows each belong to one period. Its expressions read all columns of its table.
type origin struct {
	table  *catalog.Table
	period planner.Expr
	filter planner.Expr  // or nil
	unit   time.Duration // of a period that is a number, and otherwise 0
}

// Analyze traces the period column of a rollup through its bound query. It fails with 0A000 if periods cannot be frozen.
func Analyze(view *catalog.Table, query planner.Node) (*Periods, error) {
	root, err := planner.Normalize(query)
	if err != nil {
		return nil, err
	}
	t := &tracer{Periods: Periods{view: view}, commons: map[planner.CommonID]planner.Node{}, lookedUp: map[planner.Node]bool{}}
	if err := t.trace(root, planner.ColumnOf(root.Schema(), view.Freeze().Column)); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(t.origins, func(o origin) bool { return o.unit != t.Unit() }) {
		return nil, Refuse(view, "its tables count the time in different units", "Multiply the epoch by the same factor for each table.")
	}
	return &t.Periods, nil
}

// Unit returns the time that 1 stands for in periods that are numbers, and otherwise 0.
func (p *Periods) Unit() time.Duration { return p.origins[0].unit }

// Refuse returns the error for a query whose periods cannot be frozen.
func Refuse(view *catalog.Table, why, hint string) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s cannot freeze the periods of column %q, because %s",
		view.QualifiedName(), view.Columns[view.Freeze().Column].Name, why).WithHint("%s", hint)
}

// Tables returns the tables whose rows have periods, each once.
func (p *Periods) Tables() (tables []*catalog.Table) {
	for _, o := range p.origins {
		if !slices.ContainsFunc(tables, func(t *catalog.Table) bool { return t.ID == o.table.ID }) {
			tables = append(tables, o.table)
		}
	}
	return tables
}

// Lookups returns the tables of which any row may contribute to any period.
func (p *Periods) Lookups() []*catalog.Table { return p.lookups }

// At returns the period of an instant, in the form of catalog.Freeze.Before. If the tables differ, it returns the earliest.
func (p *Periods) At(instant time.Time) (earliest time.Time, _ error) {
	for i, o := range p.origins {
		at, err := o.periodAt(instant, p.view.View.Refresh.Zone)
		if err != nil {
			return at, err
		}
		if i == 0 || at.Before(earliest) {
			earliest = at
		}
	}
	return earliest, nil
}

// Frozen returns the condition that a row of a table belongs to a period before a boundary. It is never NULL.
func (p *Periods) Frozen(table catalog.TableID, before time.Time) planner.Expr {
	return p.anyOrigin(table, "<", before)
}

// Open returns the condition that a row of a table belongs to a period that the view has yet to freeze. It is never NULL.
func (p *Periods) Open(table catalog.TableID) planner.Expr {
	if !p.view.HasFrozenPeriods() {
		return boolean(true)
	}
	return p.anyOrigin(table, ">=", p.view.Freeze().Before)
}

func (p *Periods) anyOrigin(table catalog.TableID, operator string, boundary time.Time) planner.Expr {
	found := boolean(false)
	for _, o := range p.origins {
		if o.table.ID != table {
			continue
		}
		test := o.compare(operator, boundary)
		if o.filter != nil { // The period of another row may fail.
			test = ifElse(o.filter, test, boolean(false))
		}
		found = ifElse(test, boolean(true), found)
	}
	return found
}

func (o origin) compare(operator string, boundary time.Time) planner.Expr {
	return &planner.Call{Func: operator, Args: []planner.Expr{o.period, viewdelta.Boundary(boundary, o.period.Type(), o.unit)}, DataType: catalog.Boolean, Null: true}
}

// Scan reads all columns of a table, as the conditions of Periods expect, followed by some pseudocolumns.
func Scan(t *catalog.Table, more ...int) *planner.Scan {
	scan := &planner.Scan{Table: t, Alias: t.Name}
	for i := range t.Columns {
		scan.Projection = append(scan.Projection, i)
	}
	scan.Projection = append(scan.Projection, more...)
	return scan
}

func boolean(b bool) planner.Expr { return &planner.Literal{Value: b, DataType: catalog.Boolean} }

func ifElse(condition, then, otherwise planner.Expr) planner.Expr {
	return &planner.Case{Whens: []planner.When{{Cond: condition, Then: then}}, Else: otherwise, DataType: catalog.Boolean}
}

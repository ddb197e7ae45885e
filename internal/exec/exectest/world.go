package exectest

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
	"skein/planner"
	"skein/sqlstate"
)

// World serves tablets and exchanges from memory.
type World struct {
	Gen     *vectest.Generator                       // distributes batches among scan parts
	Schema  *arrow.Schema                            // schema of the table
	Tablets map[catalog.TabletID][]*columnar.Batch   // rows of each tablet
	Sources map[planner.ExchangeID]operator.Operator // operator of each exchange
	Opened  int                                      // operators opened
	Closed  int                                      // operators closed
}

func (w *World) OpenScan(_ context.Context, scan *planner.TabletScan, parallelism int) ([]operator.Operator, error) {
	batches, ok := w.Tablets[scan.Tablet]
	if !ok {
		return nil, sqlstate.New(sqlstate.UndefinedTable, "no tablet %d", scan.Tablet)
	}
	parts := Distribute(w.Gen, w.Schema, batches, 1+w.Gen.IntN(parallelism), &w.Closed)
	w.Opened += len(parts)
	return parts, nil
}

func (w *World) OpenExchange(_ context.Context, source *planner.ExchangeSource) (operator.Operator, error) {
	w.Opened++
	op, ok := w.Sources[source.Exchange]
	if !ok {
		return &Source{Output: vec.PhysicalSchema(source.Schema), Closed: &w.Closed}, nil
	}
	return op, nil
}

// Table returns the table that the tablets belong to.
func (w *World) Table() *catalog.Table {
	t := &catalog.Table{Schema: "public", Name: "t"}
	for _, f := range vectest.PublicSchema(w.Schema).Fields() {
		t.Columns = append(t.Columns, catalog.Column{Name: f.Name, Type: f.Type, Nullable: true})
	}
	return t
}

// NewWorld returns a World with random rows.
func NewWorld(seed uint64) *World {
	w := &World{Gen: vectest.NewGenerator(seed), Schema: vectest.Schema(catalog.BigInt, catalog.Text, catalog.PhysicalType(catalog.Decimal(12, 2)))}
	w.Tablets = map[catalog.TabletID][]*columnar.Batch{7: w.Gen.Batches(w.Schema, 3000), 8: w.Gen.Batches(w.Schema, 900)}
	w.Sources = map[planner.ExchangeID]operator.Operator{}
	return w
}

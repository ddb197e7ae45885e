package procedure

import (
	"context"
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/cluster"
	"skein/internal/metastore"
	"skein/internal/proto/consistency"
	"skein/sqlstate"
)

// ConsistencySchema describes the result of skein.check_consistency, which has a row for each Raft group.
var ConsistencySchema = arrow.NewSchema([]arrow.Field{
	{Name: "table_schema", Type: catalog.Text, Nullable: true},
	{Name: "table_name", Type: catalog.Text, Nullable: true},
	{Name: "tablet_id", Type: catalog.BigInt, Nullable: true},
	{Name: "status", Type: catalog.Text},
	{Name: "row_count", Type: catalog.BigInt, Nullable: true},
	{Name: "detail", Type: catalog.Text, Nullable: true},
}, nil)

// checkedGroup is a tablet with the table under whose name it is listed. The meta group has no table.
type checkedGroup struct {
	id    catalog.TabletID
	table *catalog.Table
}

// CheckConsistency runs skein.check_consistency for one table, or for the whole cluster if only is nil.
func (e *Executor) CheckConsistency(ctx context.Context, only *catalog.Table) (batches []*columnar.Batch, _ error) {
	snap, outcomes, err := cluster.CheckConsistency(ctx, e.cluster, func(snap *cluster.Snapshot) (ids []catalog.TabletID) {
		for _, g := range checkedGroups(snap, only) {
			ids = append(ids, g.id)
		}
		return ids
	})
	if err != nil {
		return nil, err
	}
	groups := checkedGroups(snap, only)
	if len(groups) == 0 {
		return nil, sqlstate.New(sqlstate.UndefinedTable, "table %s was dropped or replaced during the check", only.QualifiedName())
	}
	for some := range slices.Chunk(groups, columnar.BatchRows) {
		b, err := outcomeRows(some, outcomes)
		if err != nil {
			return nil, err
		}
		batches = append(batches, b)
	}
	return batches, nil
}

// checkedGroups lists the state of an incremental view under the view's name.
func checkedGroups(snap *cluster.Snapshot, only *catalog.Table) (groups []checkedGroup) {
	var tables []*catalog.Table
	if only == nil {
		groups, tables = []checkedGroup{{id: catalog.MetaGroupID}}, slices.Concat(snap.Tables(), snap.Meta.Internal)
	} else if t, ok := snap.TableByID(only.ID); ok {
		tables = []*catalog.Table{t}
	}
	for _, t := range tables {
		tablets := t.Tablets
		if state := metastore.StateTable(snap.Meta, t.ID); state != nil {
			tablets = slices.Concat(tablets, state.Tablets)
		}
		for i := range tablets {
			groups = append(groups, checkedGroup{tablets[i].ID, t})
		}
	}
	return groups
}

func outcomeRows(groups []checkedGroup, outcomes map[catalog.TabletID]consistency.Reply) (_ *columnar.Batch, err error) {
	columns := make([]*columnar.Builder, ConsistencySchema.NumFields())
	for i := range columns {
		columns[i], err = columnar.NewBuilder(ConsistencySchema.Field(i).Type)
		if err != nil {
			return nil, err
		}
	}
	for _, g := range groups {
		for i, value := range outcomeRow(g, outcomes[g.id]) {
			switch value := value.(type) {
			case string:
				err = errors.Join(err, columns[i].AppendBytes([]byte(value)))
			case int64:
				columnar.AppendFixed(columns[i], value)
			default:
				columns[i].AppendNull()
			}
		}
	}
	b := &columnar.Batch{Len: len(groups)}
	for _, column := range columns {
		b.Cols = append(b.Cols, column.Finish())
	}
	return b, err
}

// outcomeRow returns the values of ConsistencySchema, with nil for NULL.
func outcomeRow(g checkedGroup, outcome consistency.Reply) []any {
	var schema, name, tablet, rows, detail any
	if g.table != nil {
		schema, name, tablet = g.table.Schema, g.table.Name, int64(g.id)
	}
	if outcome.State != (consistency.State{}) {
		rows = int64(outcome.Rows)
	}
	if outcome.Detail != "" {
		detail = outcome.Detail
	}
	return []any{schema, name, tablet, string(outcome.Status), rows, detail}
}

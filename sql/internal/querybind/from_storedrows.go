package querybind

import (
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/internal/schema/roworigin"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// skeinCall returns the call of a FROM entry skein.name(...), or nil.
func skeinCall(r *pgquery.RangeFunction, name string) *pgquery.FuncCall {
	call := r.Functions[0].GetList().GetItems()[0].GetFuncCall()
	if len(r.Functions) != 1 || !slices.Equal(syntax.Strings(call.GetFuncname()), []string{"skein", name}) {
		return nil
	}
	return call
}

// storedScan makes the scan of skein.stored_rows or skein.backup_rows.
type storedScan func(t *catalog.Table, location int32) *planner.Scan

func scanOfRows(t *catalog.Table, location int32) *planner.Scan {
	_, projection := TableRelation(t, location)
	return &planner.Scan{Table: t, Alias: t.Name, Projection: append(projection, planner.TabletColumn, planner.RowIDColumn)}
}

// scanWithOrigins also reads the hidden columns of package roworigin. Only a draft takes its own columns to the workers.
func scanWithOrigins(t *catalog.Table, location int32) *planner.Scan {
	t = roworigin.With(t)
	t.Draft = true
	return scanOfRows(t, location)
}

// storedRows binds the scan by which a backup reads a table. Its columns are tablet, row_id and
// c1, c2 and so on by column id, so that renames during a backup change nothing.
func (b *Binder) storedRows(r *pgquery.RangeFunction, call *pgquery.FuncCall, scanOf storedScan) (*Source, error) {
	if len(call.Args) > 1 {
		return storedRowsAt(b, r, call, scanOf)
	}
	if len(call.Args) != 1 || call.Args[0].GetAConst().GetIval() == nil || r.Ordinality || b.Scalar.names.view != nil {
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, call.Location, "skein.stored_rows takes a constant table id, and cannot be used in a view")
	}
	id := catalog.TableID(call.Args[0].GetAConst().GetIval().Ival)
	t := b.Resolver.RelationByID(id)
	if t != nil { // The lookup by name refuses what the session may not see.
		var err error
		if t, err = b.Env.Catalog.Table(b.Ctx, t.Schema, t.Name); err != nil {
			return nil, err
		}
	}
	if t == nil || t.ID != id || t.Kind() == catalog.KindView {
		return nil, b.ErrorAt(sqlstate.UndefinedTable, call.Location, "there is no table with id %d", id)
	}
	if err := b.Resolver.Require(t, privilege.Select, call.Location); err != nil {
		return nil, err
	}
	if backups := b.Env.History.Backups; backups != nil {
		backups.NoteBackup()
		var err error
		if t, err = backups.WithSnapshotLabels(b.Ctx, t); err != nil {
			return nil, err
		}
	}
	scan := scanOf(t, call.Location)
	policies, err := b.Policies(t, call.Location)
	if err != nil {
		return nil, err
	}
	if policies.Apply() {
		return nil, policies.Refuse().WithHint("A backup needs all rows. Run it as a role with BYPASSRLS.")
	}
	rows, err := policies.Restrict(scan, privilege.Select)
	if err != nil {
		return nil, err
	}
	return b.Resolver.subquery(storedOutput(rows, scan), &Relation{Alias: "stored_rows", Location: call.Location}, r.Alias)
}

// storedOutput returns the rows of a scan. Each column with numerics is repeated with their exact text, as c1_text and so on,
// because no Arrow type holds every numeric.
func storedOutput(rows planner.Node, scan *planner.Scan) *Output {
	out, p := &Output{Node: rows, Fields: storedFields(scan)}, ir.Identity(rows)
	for i, f := range out.Fields {
		if coltype.HasNumeric(f.Type) {
			f.Name, f.Type = f.Name+"_text", coltype.MapNumerics(f.Type, func(*coltype.NumericType) arrow.DataType { return catalog.Text })
			p.Exprs, p.Names = append(p.Exprs, &planner.Cast{Arg: p.Exprs[i], DataType: f.Type}), append(p.Names, f.Name)
			out.Node, out.Fields = p, append(out.Fields, f)
		}
	}
	return out
}

// storedFields returns the fields of a scan, with the table's columns named by their ids.
func storedFields(scan *planner.Scan) []arrow.Field {
	fields := scan.Schema().Fields()
	for i, ordinal := range scan.Projection {
		switch {
		case ordinal == planner.TabletColumn:
			fields[i].Name = "tablet"
		case ordinal == planner.RowIDColumn:
			fields[i].Name = "row_id"
		case ordinal >= 0 && scan.Table.ColumnID(ordinal) < roworigin.TabletID:
			fields[i].Name = fmt.Sprintf("c%d", scan.Table.ColumnID(ordinal))
		}
	}
	return fields
}

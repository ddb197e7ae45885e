package querybind

import (
	"strconv"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sqlstate"
)

// storedRowsAt binds skein.stored_rows(table_id, moment).
func storedRowsAt(b *Binder, r *pgquery.RangeFunction, call *pgquery.FuncCall, scanOf storedScan) (*Source, error) {
	tables, err := storedAtMoments(b, r, call, 1, "skein.stored_rows(table_id, moment)")
	if err != nil {
		return nil, err
	}
	b.Env.History.Archives.NoteBackup()
	scan := scanOf(tables[0], call.Location)
	return b.Resolver.subquery(storedOutput(scan, scan), &Relation{Alias: "stored_rows", Location: call.Location}, r.Alias)
}

// storedChanges binds skein.stored_changes(table_id, after, upto). Unlike a backup's scan, it does not yield to other
// queries, because the archive of a busy cluster would then fall behind.
func storedChanges(b *Binder, r *pgquery.RangeFunction, call *pgquery.FuncCall) (*Source, error) {
	tables, err := storedAtMoments(b, r, call, 2, "skein.stored_changes(table_id, after, upto)")
	if err != nil {
		return nil, err
	}
	t := tables[1].ChangesSince(tables[0].AsOf)
	t.ChangesInOrder = tables[1].Keyless()
	_, columns := TableRelation(t, call.Location)
	scan := &planner.Scan{Table: t, Alias: t.Name, Projection: append([]int{planner.ChangeColumn, planner.CommitTimeColumn}, columns...)}
	return b.Resolver.subquery(storedOutput(scan, scan), &Relation{Alias: "stored_changes", Location: call.Location}, r.Alias)
}

// storedAtMoments returns a table at each moment of a call whose arguments are its id and some ascending moments.
func storedAtMoments(b *Binder, r *pgquery.RangeFunction, call *pgquery.FuncCall, moments int, signature string) ([]*catalog.Table, error) {
	archives := b.Env.History.Archives
	switch {
	case archives == nil:
		return nil, b.Unsupported(call.Location, "%s without a cluster", signature)
	case b.Scalar.names.view != nil:
		return nil, b.Unsupported(call.Location, "%s in a %s", signature, b.Scalar.names.view.kind())
	case r.Ordinality || r.IsRowsfrom || len(r.Coldeflist) > 0:
		return nil, b.Unsupported(call.Location, "%s with WITH ORDINALITY, ROWS FROM or a column definition list", signature)
	}
	if err := b.OnlyFields(call, "funcname", "args", "funcformat"); err != nil {
		return nil, err
	}
	args := positiveConstants(call.Args)
	if len(args) != 1+moments {
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, call.Location, "%s takes positive integer constants", signature).
			WithHint("A moment counts microseconds of Unix time.")
	}
	if first, last := args[1], args[moments]; first > last {
		return nil, b.ErrorAt(sqlstate.InvalidParameter, call.Location, "the changes start at %d, which is after their end %d", first, last)
	}
	tables := make([]*catalog.Table, moments)
	for i, moment := range args[1:] {
		var err error
		tables[i], err = archives.StoredAt(b.Ctx, catalog.TableID(args[0]), moment)
		if err != nil {
			return nil, b.WithLocation(err, call.Location)
		}
	}
	return tables, nil
}

// positiveConstants returns the values of some arguments, or nil unless all are positive BIGINT constants.
func positiveConstants(args []*pgquery.Node) (values []int64) {
	for _, arg := range args {
		c := arg.GetAConst()
		// The grammar keeps an integer of over 32 bits as the text of a float.
		n, err := strconv.ParseInt(c.GetFval().GetFval()+c.GetSval().GetSval(), 10, 64)
		if err != nil {
			n = int64(c.GetIval().GetIval())
		}
		if n <= 0 {
			return nil
		}
		values = append(values, n)
	}
	return values
}

package compiler

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"skein/internal/metastore"
	"skein/sqlstate"
)

// pg_dump asks for the columns of all relations that it has selected in one query, with their OIDs between these texts.
const (
	beforeDumpedOIDs = "FROM unnest('{"
	afterDumpedOIDs  = "}'::pg_catalog.oid[]) AS src(tbloid)\nJOIN pg_catalog.pg_attribute "
)

// checkDumpedRelations stops pg_dump if it has selected a rollup. With --data-only, no later query names the view.
func checkDumpedRelations(ctx context.Context, b *binding, query string) error {
	head, _, found := strings.Cut(query, afterDumpedOIDs)
	if !found {
		return nil
	}
	_, list, _ := strings.Cut(head, beforeDumpedOIDs)
	var oids []int64
	for text := range strings.SplitSeq(list, ",") {
		if oid, err := strconv.ParseInt(text, 10, 64); err == nil {
			oids = append(oids, oid)
		}
	}
	return checkDump(ctx, b, oids)
}

// CheckDump stops pg_dump at the definition of a rollup.
func (c infoCatalog) CheckDump(ctx context.Context, oid int64) error {
	return checkDump(ctx, c.binding, []int64{oid})
}

// checkDump fails instead of warning, because pg_dump shows notices only with --verbose. It copies the rows of no materialized view.
func checkDump(ctx context.Context, b *binding, oids []int64) error {
	state := b.describedState()
	for _, view := range metastore.TablesWith(state.Meta, metastore.IsMaintained) {
		if !view.HasFrozenPeriods() || !slices.Contains(oids, state.RelationOID(view)) {
			continue
		}
		b.sources.settings = true
		settings, err := b.compiler.sessions.Settings(ctx, b.sources.env.Tx)
		if err != nil || !settings.WantsCompleteDump() {
			return err
		}
		return sqlstate.New(sqlstate.ObjectNotInState, "pg_dump cannot copy the frozen periods of materialized view %s, so a restore would lose them", view.QualifiedName()).
			WithHint("Use skein backup. To dump without those rows, copy them with CREATE TABLE AS, and run pg_dump with PGOPTIONS='-c skein.dump_rollups=definition'.")
	}
	return nil
}

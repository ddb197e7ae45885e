package compiler

import (
	"context"

	"skein/internal/metastore"
	"skein/sqlstate"
)

// CheckDump stops pg_dump at a rollup. pg_dump copies the rows of no materialized view, and shows notices only with --verbose.
func (c infoCatalog) CheckDump(ctx context.Context, oid int64) error {
	state := c.describedState()
	for _, view := range metastore.TablesWith(state.Meta, metastore.IsMaintained) {
		if !view.HasFrozenPeriods() || state.RelationOID(view) != oid {
			continue
		}
		c.sources.settings = true
		settings, err := c.compiler.sessions.Settings(ctx, c.sources.env.Tx)
		if err != nil || !settings.WantsCompleteDump() {
			return err
		}
		return sqlstate.New(sqlstate.ObjectNotInState, "pg_dump cannot copy the frozen periods of materialized view %s, so a restore would lose them", view.QualifiedName()).
			WithHint("Use skein backup. To dump only the view's definition, run pg_dump with PGOPTIONS='-c skein.dump_rollups=definition'.")
	}
	return nil
}

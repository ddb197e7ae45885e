package compiler

import (
	"context"
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/internal/proto/staging"
	"skein/sqlstate"
)

// StoredAt implements bind.ArchiveCatalog.
func (c historyCatalog) StoredAt(ctx context.Context, id catalog.TableID, moment int64) (*catalog.Table, error) {
	client := c.compiler.cluster
	if a := client.Current().Meta.AccessOf(c.in.Role); !a.Is(privilege.Backup) {
		return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "user %q may not read the stored history of tables", a.Name).
			WithHint("Use AS OF SYSTEM TIME or changes(). A superuser can allow backups with GRANT %s TO %s.", privilege.Backup, catalog.QuoteIdent(a.Name))
	}
	if now := c.Now(); moment > now.UnixMicro() { // Now also keeps the statement out of the plan cache.
		return nil, sqlstate.New(sqlstate.InvalidParameter, "moment %d is in the future: it is %d now", moment, now.UnixMicro()).
			WithHint("A moment counts microseconds of Unix time.")
	}
	at := hlc.TimestampOf(time.UnixMicro(moment+1)) - 1
	client.Clock.Observe(at)
	if err := client.Lease.CloseCatalog(ctx, c.sources.env.State, at); err != nil {
		return nil, err
	}
	meta := client.Current().Meta
	past, err := metastore.StoredAt(meta, id, at)
	if err != nil {
		return nil, err
	}
	if err := requireAllRows(meta, c.in.Role, past); err != nil {
		return nil, err
	}
	past.RowSecurity = nil // The binder refuses a scan whose policies were not checked.
	// The membership covers all columns, and no seal hides a retired table from it.
	return past, c.need(privilege.Need{Object: privilege.Object{Kind: privilege.Role, Name: privilege.Backup}, Role: c.in.Role})
}

// requireAllRows fails if policies or a running restore hide any row of a historical table from a role.
func requireAllRows(meta *metastore.MetaSnapshot, role string, past *catalog.Table) error {
	a := meta.AccessOf(role)
	if staging.IsSchema(past.Schema) && !a.Superuser {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for table %s, which a restore had not finished", past.QualifiedName())
	}
	policies, err := metastore.PoliciesFor(meta, privilege.Need{Object: privilege.Object{Kind: privilege.Table, ID: uint64(past.ID)}, Role: role, Past: true})
	if err != nil {
		return err
	}
	restricted := policies.Table != nil
	if r, retired := meta.RetiredByID(past.ID); retired && !restricted && !a.BypassRLS {
		namesakes := metastore.Namesakes(meta, a, metastore.HistoricalRead{Table: past.ID, Schema: r.Table.Schema, Name: r.Table.Name, At: past.AsOf})
		restricted = slices.ContainsFunc(namesakes, a.HidesRows)
	}
	if restricted {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "row-level security may hide rows of table %s from role %q", past.QualifiedName(), a.Name).
			WithHint("A backup needs all rows. Run it as a role with BYPASSRLS.")
	}
	return nil
}

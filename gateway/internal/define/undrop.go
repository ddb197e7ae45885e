package define

import (
	"cmp"
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/internal/base/notice"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sql/bind"
	"skein/sqlstate"
)

// UndropTable runs UNDROP TABLE. One command of the meta group restores the table with its foreign keys.
func (e *Executor) UndropTable(ctx context.Context, env txn.Env, b *bind.UndropTable) error {
	snap, err := e.cluster.Fresh(ctx)
	if err != nil {
		return err
	}
	in, err := e.sessions.Scope(ctx, env)
	if err != nil {
		return err
	}
	dropped, err := e.latestDropped(in, snap, b.Name)
	if err != nil {
		return err
	}
	t, access := dropped.Table, in.Access(snap)
	request := metastore.UndropTable{
		ID: t.ID, Schema: cmp.Or(b.As.Schema, t.Schema), Name: cmp.Or(b.As.Name, t.Name), Actor: access.Name,
	}
	if catalog.ReservedSchema(request.Schema) {
		return sqlstate.New(sqlstate.InvalidSchemaName, "cannot undrop a table into schema %q, which belongs to the system", request.Schema)
	}
	if err := cmp.Or(access.Own("dropped table "+t.QualifiedName(), snap.Meta.PresentACL(dropped)), access.Schema(request.Schema, privilege.Create)); err != nil {
		return err
	}
	reply, err := e.undropWithKeys(ctx, env, access, request)
	if err != nil {
		return err
	}
	if err := e.cluster.SyncCommitted(ctx, reply.Version); err != nil {
		return err
	}
	e.cluster.Monitor.RequestStatus() // for the statistics of its columns
	notice.From(ctx).Add(reply.Undropped.Notices...)
	noteMissingRules(ctx, snap.Meta, dropped, reply.Table)
	return nil
}

// retiredNamed returns the dropped or replaced tables that last had a name, newest first, from the first schema of the
// search path that has any. Tables of other owners count only if the caller owns none.
func retiredNamed(in *sessionctx.Scope, snap *cluster.Snapshot, name bind.TableName) (found []metastore.RetiredTable, err error) {
	access := in.Access(snap)
	var foreign []metastore.RetiredTable
	if err := access.Schema(name.Schema, privilege.Usage); err != nil {
		return nil, err
	}
	for _, schema := range in.Schemas(name.Schema) {
		if len(found) > 0 || access.Schema(schema, privilege.Usage) != nil {
			continue
		}
		for _, r := range slices.Backward(snap.Meta.Retired) {
			switch {
			case r.Table.Schema != schema || r.Table.Name != name.Name:
			case access.Owns(snap.Meta.PresentACL(r)):
				found = append(found, r)
			case len(foreign) == 0 || foreign[0].Table.Schema == schema:
				foreign = append(foreign, r)
			}
		}
	}
	if len(found) == 0 {
		found = foreign
	}
	slices.SortStableFunc(found, func(a, b metastore.RetiredTable) int { return cmp.Compare(b.At, a.At) })
	return found, nil
}

// latestDropped returns the table that UNDROP of a name restores.
func (e *Executor) latestDropped(in *sessionctx.Scope, snap *cluster.Snapshot, name bind.TableName) (metastore.RetiredTable, error) {
	named, err := retiredNamed(in, snap, name)
	if err != nil {
		return metastore.RetiredTable{}, err
	}
	for _, r := range named {
		switch {
		case len(snap.Meta.Definitions(r.Table, e.cluster.Clock.Aging(e.cluster.Clock.Now()))) == 0:
		case r.CanUndrop():
			return r, nil
		case r.Table.View != nil:
			return r, sqlstate.New(sqlstate.WrongObjectType, "%s was a materialized view, not a table", r.Table.QualifiedName()).
				WithHint("Create it again, or read its rows with AS OF SYSTEM TIME.")
		}
	}
	missing := sqlstate.New(sqlstate.UndefinedTable, "there is no dropped table %q to bring back", cluster.DisplayName(name.Schema, name.Name))
	if _, exists := in.Find(snap, name.Schema, name.Name); exists {
		return metastore.RetiredTable{}, missing.WithHint("A relation of that name exists. RESTORE TABLE brings back a table's earlier rows.")
	}
	return metastore.RetiredTable{}, missing.
		WithDetail("No table of that name was dropped, or its history is gone: history_retention, VACUUM, a lack of disk space or very many later drops with the same owner and retention end it.").
		WithHint("skein.table_history lists what can be brought back.")
}

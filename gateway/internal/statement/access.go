package statement

import (
	"context"

	"skein/gateway/internal/audit"
	"skein/gateway/internal/txn"
	"skein/internal/base/notice"
	"skein/internal/metastore"
	"skein/internal/metastore/access"
	"skein/sql/bind"
	"skein/sqlstate"
)

func init() {
	register(handler[*bind.ChangeAccess]{kind: "ddl", event: audit.Grant, transactional: true, exec: changeAccess})
}

func changeAccess(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.ChangeAccess) error {
	in, err := e.sessions.Scope(ctx, e.state, tx)
	if err != nil {
		return err
	}
	if len(b.Change.Columns) > 0 {
		if err := access.CheckColumnGate(e.cluster.Current().Meta.Compatibility); err != nil {
			return err
		}
	}
	for _, name := range b.Change.Grantees {
		if member, _ := e.txns.Catalog(tx).User(name); b.Inherit != nil && *b.Inherit == member.NoInherit {
			return sqlstate.New(sqlstate.FeatureNotSupported, "a membership whose INHERIT differs from that of role %q is not supported", name).
				WithHint("ALTER ROLE ... INHERIT or NOINHERIT decides for all memberships of a role.")
		}
	}
	change, err := withStoredRoles(ctx, e.txns.Catalog(tx), b.Change)
	if err != nil {
		return err
	}
	request := metastore.ChangeAccess{Actor: in.Role, Change: change}
	if err := e.ddl.Define(ctx, tx, metastore.CatalogChange{Access: &request}); err != nil {
		return err
	}
	if tx != nil && tx.Catalog.IsRestore() { // It shows no notices, and each would cost a pass over its many grants.
		return nil
	}
	var pending pendingAccess
	if tx != nil {
		pending = tx.Catalog.AccessChanges()
	}
	notice.From(ctx).Add(accessNotices(e.txns.Catalog(tx), pending, &change)...)
	return nil
}

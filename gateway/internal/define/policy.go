package define

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/base/notice"
	"skein/internal/metastore"
	"skein/internal/metastore/access"
	"skein/internal/privilege"
	"skein/sql/bind"
)

// requireRowSecurity fails while the gate compat.RowSecurity is closed.
func (e *Executor) requireRowSecurity() error {
	if e.cluster.Current().Meta.Compatibility.Open(compat.RowSecurity) {
		return nil
	}
	return metastore.RowSecurityNotFinalized()
}

// maySecure checks the actions that change row-level security. As with GRANT, pg_all_access does not replace ownership,
// because its members are subject to the policies.
func (e *Executor) maySecure(ctx context.Context, env txn.Env, t *catalog.Table, actions []bind.AlterAction) error {
	if !slices.ContainsFunc(actions, func(a bind.AlterAction) bool { return metaKind(a.Kind).OnSecurity() }) {
		return nil
	}
	if err := e.requireRowSecurity(); err != nil {
		return err
	}
	return e.sessions.Check(ctx, env, func(a metastore.Access) error {
		if !a.Is(t.ACL.OwnerName()) {
			return access.NotOwner(access.DescribeRelation(t), t.ACL)
		}
		return nil
	})
}

// noteOpenAccess adds a notice if a statement enables row-level security while every role can bypass it.
func (e *Executor) noteOpenAccess(ctx context.Context, env txn.Env, actions []bind.AlterAction) {
	enables := slices.ContainsFunc(actions, func(a bind.AlterAction) bool { return a.Kind == bind.SetRowSecurity && a.On })
	if enables && e.txns.Catalog(env.Tx).AccessOf(privilege.Nobody).Is(privilege.AllAccess) {
		notice.From(ctx).Add("every role has pg_all_access, and can get around the policies by changing what they depend on; run REVOKE pg_all_access FROM PUBLIC")
	}
}

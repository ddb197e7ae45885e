package define

import (
	"cmp"
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/txn"
	"skein/internal/base/notice"
	"skein/internal/metastore"
	"skein/internal/metastore/access"
	"skein/internal/privilege"
	"skein/sql/bind"
	"skein/sqlstate"
)

// ChangeAccess runs GRANT, REVOKE and the other changes of privileges and owners.
func (e *Executor) ChangeAccess(ctx context.Context, env txn.Env, b *bind.ChangeAccess) error {
	in, err := e.sessions.Scope(ctx, env)
	if err != nil {
		return err
	}
	if len(b.Change.Columns) > 0 {
		if err := access.CheckColumnGate(e.cluster.Current().Meta.Compatibility); err != nil {
			return err
		}
	}
	for _, name := range b.Change.Grantees {
		if member, _ := e.txns.Catalog(env.Tx).User(name); b.Inherit != nil && *b.Inherit == member.NoInherit {
			return sqlstate.New(sqlstate.FeatureNotSupported, "a membership whose INHERIT differs from that of role %q is not supported", name).
				WithHint("ALTER ROLE ... INHERIT or NOINHERIT decides for all memberships of a role.")
		}
	}
	change, err := withStoredRoles(ctx, e.txns.Catalog(env.Tx), b.Change)
	if err != nil {
		return err
	}
	if b.Procedures != nil {
		change.Objects = routinesOfKind(e.txns.Catalog(env.Tx), change.Objects, *b.Procedures)
		if change.Objects == nil {
			return nil
		}
	}
	request := metastore.ChangeAccess{Actor: in.Role, Change: change}
	if err := e.defineAccess(ctx, env, &request); err != nil {
		return err
	}
	if isRestore(env) { // It shows no notices, and each would cost a pass over its many grants.
		return nil
	}
	var pending pendingAccess
	if env.Tx != nil {
		pending = env.Tx.Catalog.AccessChanges()
	}
	notice.From(ctx).Add(accessNotices(e.txns.Catalog(env.Tx), pending, &change)...)
	return nil
}

// routinesOfKind replaces each schema by its procedures or by its functions, because the meta group would take both.
func routinesOfKind(meta *metastore.MetaSnapshot, objects []privilege.Object, procedures bool) (chosen []privilege.Object) {
	for _, o := range objects {
		hasProcedures := slices.ContainsFunc(meta.Objects, func(member *catalog.Object) bool { return member.Schema == o.Name && member.IsProcedure() })
		if o.ID != 0 || !meta.HasSchema(o.Name) || !procedures && !hasProcedures {
			chosen = append(chosen, o)
			continue
		}
		for _, member := range meta.Objects {
			if member.Schema == o.Name && member.Function != nil && member.IsProcedure() == procedures {
				chosen = append(chosen, privilege.Object{Kind: privilege.Function, ID: uint64(member.ID)})
			}
		}
	}
	return chosen
}

// defineAccess sends a request. A transaction does not see its own changes of access, so what DROP OWNED would drop beneath a
// macro is first dropped by name.
func (e *Executor) defineAccess(ctx context.Context, env txn.Env, request *metastore.ChangeAccess) error {
	define := func(ctx context.Context, env txn.Env) error {
		return e.ddl.Define(ctx, env.Tx, metastore.CatalogChange{Access: request})
	}
	if request.Change.Action != privilege.DropOwned {
		return define(ctx, env)
	}
	meta := e.txns.Catalog(env.Tx)
	owned, drops := ownedBy(meta, &request.Change)
	if !compiler.IsBeneathMacro(meta, owned.names...) {
		return define(ctx, env)
	}
	err := e.sessions.Check(ctx, env, func(a metastore.Access) (err error) {
		for _, role := range request.Change.Roles {
			err = cmp.Or(err, a.Member(role))
		}
		return err
	})
	if err != nil {
		return err
	}
	return e.atomically(ctx, env, func(ctx context.Context, env txn.Env) error {
		err := e.keepingMacroCallers(ctx, env, owned, func(ctx context.Context, env txn.Env) error {
			for _, drop := range drops {
				if err := e.ddl.Define(ctx, env.Tx, drop); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
		return define(ctx, env)
	})
}

// ownedBy returns the names of the relations, objects and schemas that DROP OWNED drops, and the changes that drop them.
func ownedBy(meta *metastore.MetaSnapshot, change *privilege.Change) (owned subject, drops []metastore.CatalogChange) {
	isOwned := func(acl *privilege.ACL) bool { return slices.Contains(change.Roles, acl.OwnerName()) }
	members := &metastore.DropRelations{IfExists: true, Cascade: change.Cascade}
	owned.cascade, drops = change.Cascade, []metastore.CatalogChange{{Drop: members}}
	for _, t := range slices.Concat(meta.Tables, meta.Views) {
		if isOwned(t.ACL) {
			owned.names, members.IDs = append(owned.names, t.Name), append(members.IDs, t.ID)
		}
	}
	for _, o := range meta.Objects {
		if isOwned(o.ACL) {
			owned.names, members.Objects = append(owned.names, o.Name), append(members.Objects, o.ID)
		}
	}
	for _, schema := range meta.Schemas {
		if isOwned(schema.ACL) && change.Cascade { // It may have the members of other roles.
			owned.names = append(owned.names, schema.Name)
			drops = append(drops, metastore.CatalogChange{DropSchema: &metastore.DropSchema{Name: schema.Name, Cascade: true}})
		}
	}
	return owned, drops
}

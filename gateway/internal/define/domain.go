package define

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/base/sqllex"
	"skein/internal/metastore"
	"skein/internal/proto/staging"
	"skein/internal/types/coltype"
	"skein/sql/bind"
	"skein/sqlstate"
)

// AlterDomain locks and checks each table that has the domain, and then changes it. The meta group refuses the commit if
// another table has come to use the domain.
func (e *Executor) AlterDomain(ctx context.Context, env txn.Env, b *bind.AlterDomain) error {
	if err := e.sessions.Check(ctx, env, func(a metastore.Access) error { return a.OwnObject(&b.Object) }); err != nil {
		return err
	}
	return e.untilLocked(ctx, env, func() (bool, error) {
		if _, err := e.cluster.Fresh(ctx); err != nil {
			return false, err
		}
		err := e.atomically(ctx, env, func(ctx context.Context, env txn.Env) error {
			var checked []catalog.TableID
			for _, t := range metastore.TablesWithDomain(e.txns.Catalog(env.Tx), b.Object.ID) {
				if t.Lock != nil {
					return cluster.Locked(t)
				}
				if err := e.alterInTransaction(ctx, env, b.Plan(t), t); err != nil {
					return err
				}
				checked = append(checked, t.ID)
			}
			return e.storeObject(ctx, env, metastore.DefineObject{Object: b.Object, Checked: &checked})
		})
		return retry.CanRerun(err) && !txn.IsConflict(err), err
	})
}

// domainDrops returns the statements that drop those checks and defaults of domains that call one of some functions.
func domainDrops(meta *metastore.MetaSnapshot, dropped []*catalog.Object) (statements []string) {
	for _, d := range meta.Objects {
		if d.Domain == nil {
			continue
		}
		for _, c := range d.DomainTable().Callers() {
			switch {
			case !slices.ContainsFunc(dropped, func(o *catalog.Object) bool { return c.Function(o.ID) != nil }):
			case c.Check != nil:
				statements = append(statements, "ALTER DOMAIN "+d.QualifiedName()+" DROP CONSTRAINT "+sqllex.QuoteName(c.Check.Name))
			default:
				statements = append(statements, "ALTER DOMAIN "+d.QualifiedName()+" DROP DEFAULT")
			}
		}
	}
	return statements
}

// useCurrentDomains gives the columns of the request's relation this cluster's domains in place of the backup's.
func useCurrentDomains(meta *metastore.MetaSnapshot, r staging.Request) error {
	for i, c := range r.Table.Columns {
		if c.Domain == nil {
			continue
		}
		o, err := currentObject(meta, r, c.Domain.ID)
		if err != nil {
			return err
		}
		if o.Domain == nil || catalog.FunctionTypeName(o.Domain.Base.Type) != catalog.FunctionTypeName(c.Type) && coltype.HasEnum(c.Type) {
			return sqlstate.New(sqlstate.WrongObjectType, "%s is not a domain over %s", o, catalog.TypeName(c.Type))
		}
		r.Table.Columns[i].Domain = o.DomainCopy()
	}
	return nil
}

// atomically runs f in the statement's transaction, or in one of its own. If f fails, none of its changes remain.
func (e *Executor) atomically(ctx context.Context, env txn.Env, f func(context.Context, txn.Env) error) error {
	if env.Tx == nil {
		return e.txns.Implicit(ctx, env.State, false, f)
	}
	return env.Tx.Write(ctx, env.State, func(ctx context.Context) error { return f(ctx, env) })
}

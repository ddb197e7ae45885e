package define

import (
	"context"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/internal/base/notice"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sql/bind"
	"skein/sqlstate"
)

// CheckIgnored runs a statement that changes nothing. It fails where PostgreSQL would.
func (e *Executor) CheckIgnored(ctx context.Context, env txn.Env, b *bind.Ignored) error {
	if b.OutsideTransaction && env.Tx != nil {
		return sqlstate.New(sqlstate.ActiveTransaction, "this statement cannot run inside a transaction").
			WithHint("Commit or roll back first, or turn autocommit on, and send the statement by itself.")
	}
	if b.Superuser != "" {
		if err := e.sessions.RequireSuperuser(ctx, env.Tx, b.Superuser); err != nil || len(b.Roles) == 0 {
			return err
		}
	}
	if b.Index != nil {
		return e.checkReindex(ctx, env, *b.Index)
	}
	if _, err := e.cluster.Fresh(ctx); err != nil {
		return err
	}
	meta := e.txns.Catalog(env.Tx)
	if err := e.sessions.Check(ctx, env, func(a metastore.Access) error { return mayIgnore(a, meta, b) }); err != nil {
		return err
	}
	if b.RebuildsIndexes {
		warnOfInvalidIndexes(ctx, meta, b)
	}
	return nil
}

// mayIgnore checks the objects of a statement, and the caller's privileges on them.
func mayIgnore(a metastore.Access, meta *metastore.MetaSnapshot, b *bind.Ignored) error {
	for _, role := range b.Roles {
		if _, err := ownerNamed(meta, role); err != nil && role != privilege.System && !privilege.IsPredefined(role) {
			return err
		}
	}
	for _, t := range b.Tables {
		if err := a.OwnTable(t); err != nil {
			return err
		}
	}
	switch {
	case b.Database:
		return a.Own("database skein", meta.Policy.OrInitial().Database)
	case b.Schema == "":
		return nil
	case !meta.HasSchema(b.Schema) && !catalog.ReservedSchema(b.Schema):
		return sqlstate.New(sqlstate.InvalidSchemaName, "schema %q does not exist", b.Schema)
	case b.CreatesInSchema:
		return a.Schema(b.Schema, privilege.Create)
	}
	return a.OwnSchema(b.Schema)
}

const invalidIndexAdvice = "Drop the index and create it again."

// checkReindex checks REINDEX INDEX. It refuses an invalid index, which PostgreSQL would make valid.
func (e *Executor) checkReindex(ctx context.Context, env txn.Env, name bind.TableName) error {
	t, err := e.indexAsRelation(ctx, env, name, false)
	if err != nil {
		return err
	}
	if at := t.IndexNamed(name.Name); at >= 0 && t.Indexes[at].NotValid {
		return sqlstate.New(sqlstate.FeatureNotSupported, "REINDEX of the invalid index %q is not supported", name.Name).WithHint(invalidIndexAdvice)
	}
	return nil
}

// warnOfInvalidIndexes names the indexes that stay invalid after a REINDEX of several.
func warnOfInvalidIndexes(ctx context.Context, meta *metastore.MetaSnapshot, b *bind.Ignored) {
	for _, t := range meta.Tables {
		isNamed := slices.ContainsFunc(b.Tables, func(named *catalog.Table) bool { return named.ID == t.ID })
		isCovered := isNamed || t.Temporary == nil && (b.Database || t.Schema == b.Schema)
		for _, x := range t.Indexes {
			if isCovered && x.NotValid {
				notice.From(ctx).Add(fmt.Sprintf("%sindex %q of %s stays invalid. %s", notice.WarningPrefix, x.Name, t.QualifiedName(), invalidIndexAdvice))
			}
		}
	}
}

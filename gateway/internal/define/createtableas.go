package define

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/ddl"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/internal/metastore/access"
	"skein/internal/privilege"
	"skein/sql/bind"
	"skein/sqlstate"
)

// CreateTableAs runs CREATE TABLE AS.
func (e *Executor) CreateTableAs(ctx context.Context, env txn.Env, r dml.Request) (dml.Result, error) {
	if len(r.Sets) > 1 {
		return dml.Result{}, sqlstate.New(sqlstate.FeatureNotSupported, "CREATE TABLE AS with several parameter sets is not supported").
			WithHint("Create the table first, then INSERT the sets.")
	}
	b := r.Statement.Bound.Statement.(*bind.CreateTableAs)
	// Only a transaction checks its reads, and commits a new table together with other changes.
	if env.Tx == nil && (b.Create.Replace && env.IsSerializable() || b.Steps() != nil) {
		var done dml.Result
		err := e.txns.ImplicitAsSession(ctx, env.State, false, func(ctx context.Context, env txn.Env) error {
			r, err := e.dml.WithCheckedReads(ctx, env, r)
			if err == nil {
				done, err = e.CreateTableAs(ctx, env, r)
			}
			return err
		})
		return done, err
	}
	if Maintains(b) {
		return e.maintainView(ctx, env, r)
	}
	if e.replacesItsSource(env, r) == nil {
		return e.createAndFill(ctx, env, r)
	}
	if r.Analysis != nil { // An analyzed statement cannot be bound again under the lock.
		return dml.Result{}, sqlstate.New(sqlstate.FeatureNotSupported, "EXPLAIN ANALYZE of a statement that replaces a table by a query of it is not supported").
			WithHint("Analyze the query alone, or create a table of another name.")
	}
	// Lock the table first. A row that another session wrote after the query's snapshot would be dropped with the old
	// table.
	var done dml.Result
	locked := func(ctx context.Context, env txn.Env) error {
		return e.untilLocked(ctx, env, func() (bool, error) {
			if _, _, err := e.tableDefinition(ctx, env, r.Statement.Bound.Statement.(*bind.CreateTableAs).Create); err != nil {
				return false, err // A role that may not replace the table must not block its writers.
			}
			return false, e.ddl.Exclusively(ctx, env, txn.Exclusion{Named: e.replacesItsSource(env, r)}, func() (err error) {
				r.Statement, err = e.compiler.BindUnderLocks(ctx, env, r.Statement)
				if err == nil {
					done, err = e.createAndFill(ctx, env, r)
				}
				return err
			})
		})
	}
	var err error
	if env.Tx != nil {
		err = locked(ctx, env)
	} else {
		err = e.txns.Implicit(ctx, env.State, false, locked)
	}
	return done, err
}

// replacesItsSource returns the table that a CREATE OR REPLACE TABLE AS both reads and replaces, or nil.
func (e *Executor) replacesItsSource(env txn.Env, r dml.Request) []*catalog.Table {
	b := r.Statement.Bound.Statement.(*bind.CreateTableAs)
	if !b.Create.Replace || b.Create.Temporary {
		return nil
	}
	old, ok := e.txns.Catalog(env.Tx).TableNamed(b.Create.Table.Schema, b.Create.Table.Name)
	named := func(read *catalog.Table) bool {
		return read.Schema == old.Schema && read.Name == old.Name && read.AsOf == 0
	}
	if !ok || !ddl.HasWriters(old) || !slices.ContainsFunc(coordinator.ScannedTables(b.Source, nil), named) {
		return nil
	}
	return []*catalog.Table{old}
}

// createAndFill creates and fills the table, and retries if a table of the query changes.
func (e *Executor) createAndFill(ctx context.Context, env txn.Env, r dml.Request) (dml.Result, error) {
	var rows int64
	id := r.ID
	err := retry.Usual.Do(ctx, e.cluster.Pause(env.State, env.Tx), func(a retry.Attempt) (again bool, err error) {
		if a.Cause != nil {
			r.Statement, err = e.compiler.BindAgain(ctx, env, r.Statement)
			if err != nil {
				return false, err
			}
		}
		r.ID = fmt.Sprintf("%s-%d", id, a.N)
		rows, err = e.createFromQuery(ctx, env, r)
		return retry.NeedsReplan(err) && r.Analysis == nil && ctx.Err() == nil, retry.Cause(ctx, err)
	})
	if err != nil {
		return dml.Result{}, err
	}
	return dml.Result{Rows: rows}, nil
}

func (e *Executor) createFromQuery(ctx context.Context, env txn.Env, r dml.Request) (rows int64, err error) {
	bound, err := r.Statement.Substitute(env.State, r.Sets[0])
	if err != nil {
		return 0, err
	}
	b := bound.(*bind.CreateTableAs)
	rows, err = e.createAndStore(ctx, env, r, b)
	if b.Fallback != nil && sqlstate.CodeOf(err) == sqlstate.NumericOutOfRange && r.Analysis == nil {
		r.ID += "-wide"
		return e.createAndStore(ctx, env, r, b.Fallback)
	}
	return rows, err
}

// createAndStore creates the table of b with the rows of its source.
func (e *Executor) createAndStore(ctx context.Context, env txn.Env, r dml.Request, b *bind.CreateTableAs) (rows int64, err error) {
	create, err := e.withCompleteness(ctx, env, b)
	if err != nil {
		return 0, err
	}
	fill := func(t *catalog.Table) (err error) {
		if err := e.checkReadsWhole(ctx, env, t, b); err != nil {
			return err
		}
		if b.Tablets > 1 {
			t, err = e.dml.AddTablets(ctx, t, b.Tablets)
		}
		switch {
		case err != nil || b.NoData:
		case b.Steps() != nil:
			rows, err = e.dml.FillWithSteps(ctx, env, r, t, b)
		default:
			rows, err = e.dml.Fill(refreshing(ctx, e.txns.Catalog(env.Tx), t), env, r, t, b.Source)
		}
		if err == nil && !b.NoData && b.Create.Replace && b.Create.Table.View != nil {
			err = e.widenReplaced(ctx, env, b.Create.Table)
		}
		return err
	}
	if b.Steps() != nil { // The caller may try again, so a failure must undo the steps.
		err = env.Tx.Write(ctx, env.State, func(ctx context.Context) error { return e.createHidden(ctx, env, create, fill) })
	} else {
		err = e.createHidden(ctx, env, create, fill)
	}
	if b.Create.IfNotExists && sqlstate.CodeOf(err) == sqlstate.DuplicateTable {
		return 0, nil
	}
	if cause := (*sqlstate.Error)(nil); b.SurplusPlaces && errors.As(err, &cause) && cause.Code == sqlstate.NumericOutOfRange {
		return 0, cause.WithHint("The materialized view stores a decimal with more places than its query now computes. " +
			"Drop the view and create it again to make room before the point.")
	}
	return rows, err
}

// withCompleteness returns the table of b. The definition of a materialized view then says how far its feeds have come.
func (e *Executor) withCompleteness(ctx context.Context, env txn.Env, b *bind.CreateTableAs) (*bind.CreateTable, error) {
	if b.Create.Table.View == nil {
		return b.Create, nil
	}
	in, err := e.sessions.Scope(ctx, env)
	if err != nil {
		return nil, err
	}
	create, view, owner := *b.Create, *b.Create.Table, in.Role
	if old, ok := e.txns.Catalog(env.Tx).TableNamed(view.Schema, view.Name); ok {
		owner = old.ACL.OwnerName()
	}
	create.Table, view.View = &view, new(*view.View.WithoutCompleteness())
	if !b.NoData {
		view.View.Completeness, err = e.views.Completeness(ctx, env, &view, owner, b.Source)
	}
	return &create, err
}

// widenReplaced makes the columns of a materialized view hold the rows of its refreshed table t. Publishing t gives it
// the columns of the view that it replaces.
func (e *Executor) widenReplaced(ctx context.Context, env txn.Env, t *catalog.Table) error {
	return e.untilLocked(ctx, env, func() (bool, error) {
		old, ok := e.txns.Catalog(env.Tx).TableNamed(t.Schema, t.Name)
		if !ok || old.View == nil || old.View.Query != t.View.Query || !old.ArrowSchema().Equal(t.ArrowSchema()) {
			return false, nil // Publishing refuses t.
		}
		columns, changed := bind.WidenColumns(old.Columns, t.Columns)
		if !changed {
			return false, nil
		}
		if err := e.sessions.Check(ctx, env, func(a metastore.Access) error { return a.OwnTable(old) }); err != nil {
			return false, err
		}
		err := ddl.WidenView(ctx, e.ddl, env, old, columns)
		if code := sqlstate.CodeOf(err); env.Tx == nil && (code == sqlstate.SerializationFailure || code == sqlstate.UndefinedTable) {
			err = cluster.Locked(old) // Another statement has altered or refreshed the view.
		}
		return false, err
	})
}

// refreshing returns the context in which a query fills t. If t replaces a materialized view, the system
// tables show what its owner may see.
func refreshing(ctx context.Context, meta *metastore.MetaSnapshot, t *catalog.Table) context.Context {
	if old, ok := meta.TableNamed(t.Schema, t.Name); ok && old.View != nil && old.ACL.OwnerName() != privilege.System {
		return bind.AsOwner(ctx, old.ACL.OwnerName())
	}
	return ctx
}

// checkReadsWhole refuses to replace a table by a query of itself if row-level security restricts the role. The rows
// that the policies hide would be lost.
func (e *Executor) checkReadsWhole(ctx context.Context, env txn.Env, t *catalog.Table, b *bind.CreateTableAs) error {
	old, ok := e.txns.Catalog(env.Tx).TableNamed(t.Schema, t.Name)
	named := func(read *catalog.Table) bool { return read.Schema == t.Schema && read.Name == t.Name }
	if !ok || !access.MayHideRows(old) || !slices.ContainsFunc(coordinator.ScannedTables(b.Source, nil), named) {
		return nil
	}
	return e.sessions.Check(ctx, env, func(a metastore.Access) error {
		if !a.HidesRows(old) {
			return nil
		}
		return sqlstate.New(sqlstate.InsufficientPrivilege, "cannot replace table %s by a query of it, because row-level security may hide some of its rows", t.QualifiedName()).
			WithHint("Run ALTER TABLE %s NO FORCE ROW LEVEL SECURITY first.", t.QualifiedName())
	})
}

// createHidden creates a hidden table, lets fill write to it, and publishes it. The
// table that it replaces stays readable until then.
func (e *Executor) createHidden(ctx context.Context, env txn.Env, b *bind.CreateTable, fill func(*catalog.Table) error) error {
	definition, owner, err := e.tableDefinition(ctx, env, b)
	if err != nil {
		return err
	}
	if b.Replace && b.Table.View != nil {
		if err := e.retypeReplaced(ctx, env, b.Table); err != nil {
			return err
		}
	}
	if !b.Replace { // Publishing checks the name too, but only after the query has run.
		snap, err := e.cluster.Fresh(ctx)
		if err != nil {
			return err
		}
		if _, taken := e.sessions.Catalog(ctx, env.Tx, snap.Meta).TableNamed(definition.Schema, definition.Name); taken {
			return sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", definition.Name).
				WithHint("Use CREATE OR REPLACE TABLE to replace it.")
		}
	}
	// The meta group cannot see the keys of a table with uncommitted changes, so foreign keys to it are added
	// afterwards.
	keys := definition.ForeignKeys
	later := env.Tx != nil && slices.ContainsFunc(keys, func(k catalog.ForeignKey) bool {
		parent, ok := e.txns.Catalog(env.Tx).Table(k.Parent)
		return ok && parent.Draft
	})
	if later {
		definition.ForeignKeys = nil
	}
	t, err := e.ddl.CreateTable(ctx, env, definition, true)
	if err != nil {
		return err
	}
	if err := fill(t); err != nil || b.DropOnCommit && env.Tx == nil { // Under autocommit, ON COMMIT DROP drops the table at once.
		e.ddl.DiscardTable(t)
		return err
	}
	if err = e.publish(ctx, env, t, b.Replace); err == nil {
		err = e.sessions.CheckOwner(owner)
	}
	if err == nil && b.DropOnCommit {
		env.Tx.Catalog.DropOnCommit(t.ID)
	}
	if err != nil && sqlstate.CodeOf(err) != sqlstate.UnknownTxnOutcome {
		e.ddl.DiscardTable(t)
	}
	if e.cluster.Monitor.RequestStatus(); err != nil || !later {
		return err
	}
	return e.addForeignKeys(ctx, env, t, keys)
}

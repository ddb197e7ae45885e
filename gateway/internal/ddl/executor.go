package ddl

import (
	"context"
	"log/slog"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/twophase"
	"skein/gateway/internal/txn"
	"skein/gateway/system"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// Config holds the dependencies of an Executor.
type Config struct {
	Cluster      *cluster.Client  // reaches the workers and the meta group
	Transactions *txn.Manager     // drops hidden tables, and waits for writers
	Commits      *twophase.Client // fences writes
	Logger       *slog.Logger     // must not be nil
}

// Executor creates, alters, publishes and drops tables. It is safe for concurrent use.
type Executor struct {
	cluster *cluster.Client
	txns    *txn.Manager
	commits *twophase.Client
	log     *slog.Logger
	leases  *lockLeases
}

// New returns an Executor.
func New(cfg Config) *Executor {
	e := &Executor{
		cluster: cfg.Cluster,
		txns:    cfg.Transactions,
		commits: cfg.Commits,
		log:     cfg.Logger,
	}
	e.leases = newLockLeases(e)
	return e
}

// CreateTable creates a table and waits until its tablets have leaders. A hidden
// table is invisible until PublishTable.
func (e *Executor) CreateTable(ctx context.Context, env txn.Env, t *catalog.Table, hidden bool) (*catalog.Table, error) {
	if err := checkSchema(t); err != nil {
		return nil, err
	}
	t = new(*t)
	t.ACL = privilege.OwnedBy(t.ACL.OwnerName()) // The grants of a rewritten table may not fit into the request.
	newSchema := false
	if env.Tx != nil && e.CheckAllKinds(env.Tx) == nil {
		newSchema = e.txns.Catalog(env.Tx).HasSchema(t.Schema) && !e.cluster.Current().Meta.HasSchema(t.Schema)
		var err error
		if t, err = e.withSequences(ctx, env.Tx, t); err != nil {
			return nil, err
		}
	}
	var reply metastore.TableReply
	var parents []catalog.TableID
	for _, key := range t.ForeignKeys {
		parents = append(parents, key.Parent)
	}
	_, reopen, err := e.txns.AwaitWriters(ctx, env, txn.Exclusion{Related: parents})
	if err != nil {
		return nil, err
	}
	defer reopen()
	err = e.WithParentsLocked(ctx, env, parents, func(ctx context.Context, locks *metastore.ParentLocks) error {
		return e.cluster.Meta(ctx, metastore.CreateTable{
			Table: t, Hidden: hidden, NewSchema: newSchema, CreatedUnixMS: walltime.Now().UnixMilli(), ParentLocks: locks,
		}, &reply)
	})
	if err != nil {
		return nil, err
	}
	err = e.cluster.WaitCreated(ctx, reply.Table, reply.Version)
	if err != nil && !hidden && sqlstate.CodeOf(err) != sqlstate.UndefinedTable {
		err = retry.AfterCommit(err)
	}
	if err != nil {
		return nil, err
	}
	return reply.Table, nil
}

// checkSchema refuses the schemas in which nothing can be created.
func checkSchema(t *catalog.Table) error {
	switch {
	case t.Schema == sessionctx.NoSchema:
		return sqlstate.New(sqlstate.InvalidSchemaName, "no schema has been selected to create in").
			WithHint("Name a schema, or set search_path.")
	case slices.Contains(system.Schemas(), t.Schema):
		return sqlstate.New(sqlstate.ReservedName, "schema %q is for system tables", t.Schema).WithHint("Name another schema.")
	}
	return nil
}

// Define adds a change to a transaction. If tx is nil, it commits the change at once, and waits
// until the gateway's metadata has it.
func (e *Executor) Define(ctx context.Context, tx *txn.Transaction, change metastore.CatalogChange) error {
	if tx != nil {
		return tx.Catalog.Define(ctx, change)
	}
	return e.cluster.Apply(ctx, change.Request())
}

// CreateView creates a view that is not materialized, or replaces one.
func (e *Executor) CreateView(ctx context.Context, tx *txn.Transaction, v *catalog.Table, replace bool) error {
	if err := checkSchema(v); err != nil {
		return err
	}
	request := metastore.CreateView{View: v, Replace: replace, Retype: replace}
	return e.Define(ctx, tx, metastore.CatalogChange{View: &request})
}

// PublishTable makes a hidden table visible. With replace set, it drops the table
// that has the name, once that has no writers. Outside a transaction this is a commit point: PublishTable
// determines the outcome even if replies are lost or ctx ends. If it cannot, the
// error has SQLSTATE 40003.
func (e *Executor) PublishTable(ctx context.Context, env txn.Env, t *catalog.Table, replace bool) error {
	if err := ctx.Err(); err != nil {
		return retry.Cause(ctx, err)
	}
	for {
		var replaced []*catalog.Table
		if old, ok := e.txns.Catalog(env.Tx).TableNamed(t.Schema, t.Name); ok && replace {
			replaced = append(replaced, old)
		}
		err := e.ExclusivelyToDrop(ctx, env, replaced, false, func() error { return e.publish(ctx, env.Tx, t, replace) })
		if !cluster.IsLocked(err) {
			return err
		}
		if _, err := e.cluster.Fresh(ctx); err != nil {
			return err
		}
	}
}

func (e *Executor) publish(ctx context.Context, tx *txn.Transaction, t *catalog.Table, replace bool) error {
	request := metastore.PublishTable{ID: t.ID, Schema: t.Schema, Name: t.Name, Replace: replace}
	if tx != nil {
		return tx.Catalog.Define(ctx, metastore.CatalogChange{Publish: &request})
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), retry.DecisionTimeout)
	defer cancel()
	reply, err := e.cluster.Decide(ctx, request, "table "+t.QualifiedName()+" was published")
	if err != nil {
		return err
	}
	if err := e.cluster.SyncCommitted(ctx, reply.Version); err != nil {
		e.log.Warn("a table was published, which this gateway has yet to hear of", "table", t.QualifiedName(), "err", err)
	}
	return nil
}

// DiscardTable drops a hidden table whose statement failed, in the background.
func (e *Executor) DiscardTable(t *catalog.Table) { e.txns.DiscardTable(t.ID) }

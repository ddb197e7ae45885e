package engine

import (
	"context"

	"skein/catalog"
	"skein/gateway/auth"
	"skein/gateway/internal/admission"
	"skein/gateway/internal/backend"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/ingest"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/statement"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/gateway/system"
	"skein/internal/metastore"
	"skein/internal/proto/archiveproto"
	"skein/internal/proto/backupproto"
)

// Config holds the dependencies of an Engine.
type Config struct {
	Auth         *auth.Authenticator      // checks passwords and counts connections
	Cluster      *cluster.Client          // provides the metadata
	Sessions     *sessionctx.Manager      // finds the session of a call
	Backends     *backend.Directory       // lets other sessions find a connection
	Transactions *txn.Manager             // finds transactions, and drains them
	Compiler     *compiler.Compiler       // compiles SQL text
	Executor     *statement.Executor      // runs statements
	Loader       *ingest.Loader           // runs bulk ingests
	Coordinator  *coordinator.Coordinator // cancels statements
	Texts        *admission.Texts         // admits long requests
	Authenticate bool                     // requires a user of each connection
}

// Engine serves the calls of all client protocols. It is safe for concurrent use.
type Engine struct {
	auth        *auth.Authenticator
	cluster     *cluster.Client
	sessions    *sessionctx.Manager
	backends    *backend.Directory
	txns        *txn.Manager
	compiler    *compiler.Compiler
	executor    *statement.Executor
	loader      *ingest.Loader
	coordinator *coordinator.Coordinator
	texts       *admission.Texts

	authenticate bool
}

// New returns an Engine.
func New(cfg Config) *Engine {
	return &Engine{
		auth: cfg.Auth, cluster: cfg.Cluster, sessions: cfg.Sessions, backends: cfg.Backends, txns: cfg.Transactions,
		compiler: cfg.Compiler, executor: cfg.Executor, loader: cfg.Loader, coordinator: cfg.Coordinator,
		texts: cfg.Texts, authenticate: cfg.Authenticate,
	}
}

// Report takes the error that ends a call, and returns the error to send to the client. It records refused statements,
// permission denials and faults of the server. It returns nil for nil.
func (e *Engine) Report(ctx context.Context, err error) error {
	err = retry.Cause(ctx, err)
	e.executor.LogFault(ctx, err)
	return err
}

// Cancel cancels a statement on any gateway by its id, and reports whether it was running.
func (e *Engine) Cancel(ctx context.Context, id string) (bool, error) {
	return e.coordinator.Cancel(ctx, id)
}

// Drain refuses new transactions, scripts and writes with a result. It returns when the running ones
// have ended, or when ctx ends. Other statements still run.
func (e *Engine) Drain(ctx context.Context) { e.txns.Drain(ctx) }

// Draining reports whether Drain was called.
func (e *Engine) Draining() bool { return e.txns.Draining() }

// BackupSecret returns the secret with which an encrypted backup names its files.
func (e *Engine) BackupSecret(ctx context.Context) ([]byte, error) {
	return statement.BackupSecret(ctx, e.executor)
}

// MarkBackup advances the mark of a backup.
func (e *Engine) MarkBackup(ctx context.Context, r backupproto.MarkRequest) (backupproto.MarkReply, error) {
	return statement.MarkBackup(ctx, e.executor, r)
}

// MarkTablets puts the mark of a backup into the tablets of a table.
func (e *Engine) MarkTablets(ctx context.Context, r backupproto.MarkTabletsRequest) (backupproto.MarkTabletsReply, error) {
	return statement.MarkTablets(ctx, e.executor, r)
}

// UnchangedTablets tells a backup which tablets it need not read.
func (e *Engine) UnchangedTablets(ctx context.Context, r backupproto.UnchangedRequest) (backupproto.UnchangedReply, error) {
	return statement.UnchangedTablets(ctx, e.executor, r)
}

// PollArchive tells the follower of a backup what has changed.
func (e *Engine) PollArchive(ctx context.Context, r archiveproto.Request) (*archiveproto.Reply, error) {
	return statement.PollArchive(ctx, e.executor, r)
}

// DumpCatalog returns the definitions, users and settings for a backup.
func (e *Engine) DumpCatalog(ctx context.Context) (*metastore.MetaSnapshot, error) {
	return e.executor.DumpCatalog(ctx)
}

// WithLakeTypes is compiler.Compiler.WithLakeTypes in the caller's scope.
func (e *Engine) WithLakeTypes(ctx context.Context, relations []*catalog.Table) ([]*catalog.Table, error) {
	in, err := e.sessions.CachedScope(ctx, nil)
	if err != nil {
		return nil, err
	}
	return e.compiler.WithLakeTypes(ctx, stmtstate.None, in, relations), nil
}

// Indexes returns the gateway's indexes of the catalog.
func (e *Engine) Indexes() *system.IndexCache { return &e.compiler.Indexes }

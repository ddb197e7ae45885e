package txn

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"skein/catalog"
	"skein/exec"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/tablewrite"
	"skein/gateway/internal/twophase"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// Config holds the dependencies of a Manager.
type Config struct {
	Cluster    *cluster.Client    // reaches the workers and the meta group
	Commits    *twophase.Client   // aborts subtransactions
	Writes     *tablewrite.Client // stages and commits rows
	Budget     *exec.Budget       // accounts for buffered rows
	Background *sync.WaitGroup    // tracks aborts that outlive their statement
	Logger     *slog.Logger       // must not be nil
}

// Manager starts transactions and tracks the open ones. It is safe for concurrent use.
type Manager struct {
	// Queries returns the function that runs constraint checks in a transaction, which may be nil. It is set before the
	// first write.
	Queries func(Env) constraint.QueryFunc
	// Redact removes from a commit's error the values that the transaction's role may not read. It is set together with
	// Queries.
	Redact func(context.Context, *Transaction, error, ...constraint.Written) error
	// Exclusively is ddl.Executor.Exclusively. It is set together with Queries.
	Exclusively func(context.Context, Env, Exclusion, func() error) error

	cluster    *cluster.Client
	commits    *twophase.Client
	writes     *tablewrite.Client
	budget     *exec.Budget
	background *sync.WaitGroup
	log        *slog.Logger

	name        string     // of the gateway, in heartbeats
	heartbeatMu sync.Mutex // orders the heartbeats
	reported    bool       // the last one named open transactions; guarded by heartbeatMu

	draining atomic.Bool
	admitted atomic.Int64 // running requests that Drain waits for

	mu      sync.Mutex
	open    map[string]*Transaction // by id
	handles map[string]*Transaction
}

// New returns a Manager.
func New(cfg Config) *Manager {
	return &Manager{
		cluster: cfg.Cluster, commits: cfg.Commits, writes: cfg.Writes, budget: cfg.Budget, background: cfg.Background, log: cfg.Logger,
		name: cluster.NewID(), open: map[string]*Transaction{}, handles: map[string]*Transaction{},
	}
}

// maxOpen bounds the open transactions of a gateway.
const maxOpen = 10_000

// Start begins a transaction for the caller, with snapshot isolation. It contacts no worker.
func (m *Manager) Start(ctx context.Context) (*Transaction, error) {
	t := newTransaction(m, newID(), m.cluster.Signer.Caller(ctx))
	if err := m.register(t); err != nil {
		return nil, err
	}
	return t, nil
}

func (m *Manager) register(t *Transaction) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.open) >= maxOpen {
		return sqlstate.New(sqlstate.TooManyRequests, "%d transactions are already open on this gateway", maxOpen).
			WithHint("Commit or roll back those that are done. skein.transactions lists them.")
	}
	m.open[t.id] = t
	return nil
}

// Implicit runs f in a transaction of its own, and commits it. An optimistic one takes no locks.
func (m *Manager) Implicit(ctx context.Context, state stmtstate.State, optimistic bool, f func(context.Context, Env) error) error {
	t, err := m.Start(ctx)
	if err != nil {
		return err
	}
	t.Locks.optimistic = optimistic
	body := func(ctx context.Context) error { return f(ctx, Env{state, t}) }
	if err := t.Run(ctx, 0, func(ctx context.Context) error { return t.Write(ctx, state, body) }); err != nil {
		t.Rollback()
		return err
	}
	return t.Commit(ctx, state)
}

func (m *Manager) transactions() []*Transaction {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Values(m.open))
}

// byID returns an open transaction, or nil.
func (m *Manager) byID(id string) *Transaction {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.open[id]
}

// DiscardTable drops hidden tables in the background, in their order.
func (m *Manager) DiscardTable(ids ...catalog.TableID) {
	m.background.Go(func() {
		for _, id := range ids {
			ctx, cancel := context.WithTimeout(context.Background(), cluster.MetaTimeout)
			err := m.cluster.Apply(ctx, metastore.DropTable{ID: id})
			if cancel(); err != nil && sqlstate.CodeOf(err) != sqlstate.UndefinedTable { // Both a rollback and its statement may discard a table.
				m.log.Warn("a table that was never published could not be dropped and will expire", "table_id", uint64(id), "err", err)
			}
		}
	})
}

// Catalog returns the present metadata with the transaction's own changes. T may be nil.
func (m *Manager) Catalog(t *Transaction) *metastore.MetaSnapshot {
	if t == nil {
		return m.cluster.Current().Meta
	}
	return t.Catalog.present()
}

package compiler

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/internal/base/lru"
	"skein/internal/base/rules"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sql"
)

// The limits of a gateway's plan cache.
const (
	maxStatements = 4096
	// maxTemplates bounds the cached plans. A statement has one for each set of tablets that its parameters can select.
	maxTemplates = 8192
	// maxCachedText is the length of the longest statement that is cached.
	maxCachedText = 16 << 10
	// treeFactor estimates the memory of a bound statement from its text.
	treeFactor    = 32
	statementBase = 4 << 10
	// constantFactor estimates the memory of a plan's constants from the text.
	constantFactor = 4
	// pinnedFactor estimates the memory that an old metadata version does not share with the present one, per relation.
	pinnedFactor = 8
	// growth is the factor by which the row count of a table, or the number of workers, may change before a query is
	// optimized again.
	growth = 2
	// fewRows is the row count below which growth does not cause a new plan.
	fewRows = 1000
)

// planCache caches bound statements by their text, and distributed plans by statement and tablets. Both still contain
// their parameters. An entry is valid for one metadata version. The cache is safe for concurrent use.
type planCache struct {
	statements *lru.Cache[statementKey, *Statement]
	templates  *lru.Cache[templateKey, *coordinator.Templates]
	version    atomic.Uint64 // the newest metadata version of a kept statement

	hits, misses, custom atomic.Uint64 // counts of the executions that looked for a template
}

func newPlanCache(bytes int64) *planCache {
	return &planCache{
		statements: lru.New[statementKey, *Statement](maxStatements, bytes/2),
		templates:  lru.New[templateKey, *coordinator.Templates](maxTemplates, bytes/2),
	}
}

// templateKey identifies a template, which is the plan of a statement for a certain set of tablets.
type templateKey struct {
	open    *openPlan
	tablets string
}

// statementKey identifies a statement by the scope of its names, its text, and its parameter types.
type statementKey struct{ scope, text, variant string }

// statement returns the cached statement for a text in a scope, if it was bound against the given metadata version.
func (c *planCache) statement(in *sessionctx.Scope, text, variant string, version uint64) (*Statement, bool) {
	st, ok := c.statements.Get(statementKey{in.Key, text, variant})
	if !ok || st.version != version {
		return nil, false
	}
	return st, true
}

// keep caches a bound statement. It skips DDL, which runs only once, and statements that read files, settings or
// history, which must be bound for each execution.
func (c *planCache) keep(st *Statement) {
	c.advance(st.version)
	if st.Cacheable && !st.reads.unversioned() && len(st.Text) <= maxCachedText {
		c.statements.Put(statementKey{st.Scope.Key, st.Text, st.variant}, st, statementBase+treeFactor*int64(len(st.Text))+int64(len(st.variant))+pinnedFactor*int64(st.reads.pinned))
	}
}

// advance empties the cache at a newer metadata version. The older entries cannot be used again, and they keep their
// versions' tables and replica lists alive, which their estimated sizes leave out. An entry that arrives late stays until
// the next version.
func (c *planCache) advance(version uint64) {
	if last := c.version.Load(); version > last && c.version.CompareAndSwap(last, version) {
		c.statements.Clear()
		c.templates.Clear()
	}
}

// openPlan is a query's tree, optimized without the values of its parameters.
type openPlan struct {
	root           planner.Node
	valueDependent bool // the best plan depends on the values of the parameters
	bounded        bool // subqueries run first, and their values are part of the plan
	sizes          []tableSize
	workers        int // the number of workers for which it was optimized
	// fresh is the serial of the newest snapshot whose table sizes were found to be close enough to sizes.
	fresh atomic.Uint64
}

// tableSize is the estimated row count of a table at the time of optimization.
type tableSize struct {
	table catalog.TableID
	rows  uint64
}

// open returns the optimized tree of a query. It optimizes the query again if a table or the cluster has grown or
// shrunk a lot.
func (c *Compiler) open(ctx context.Context, state stmtstate.State, st *Statement, q *sql.Query, snap *cluster.Snapshot) (*openPlan, error) {
	if o := st.opened.Load(); o != nil && o.stillGood(snap) {
		return o, nil
	}
	root, err := planner.OptimizeContext(state.Context(ctx), q.Node, snap)
	if err != nil {
		return nil, fmt.Errorf("optimizing the plan: %w", err)
	}
	if err := CheckLockCalls(root, false); err != nil {
		return nil, err
	}
	o := &openPlan{root: root, valueDependent: planner.ParamsSteer(root), workers: snap.WorkerCount()}
	o.bounded = state.Rules.On(rules.ScalarPushdown) && planner.BoundedBySubqueries(root, snap.TableRows)
	for _, t := range coordinator.ScannedTables(root, nil) {
		o.sizes = append(o.sizes, tableSize{t.ID, snap.TableSize(t.ID).Rows})
	}
	o.fresh.Store(snap.Serial())
	st.opened.Store(o)
	return o, nil
}

// clusterSizes is the part of a cluster.Snapshot by which a plan ages.
type clusterSizes interface {
	Serial() uint64
	WorkerCount() int
	TableSize(catalog.TableID) metastore.Size
}

func (o *openPlan) stillGood(snap clusterSizes) bool {
	if o.fresh.Load() == snap.Serial() {
		return true
	}
	if workers := snap.WorkerCount(); max(workers, o.workers) >= growth*max(min(workers, o.workers), 1) {
		return false
	}
	for _, size := range o.sizes {
		rows := snap.TableSize(size.table).Rows
		if rows > growth*max(size.rows, fewRows) || size.rows > growth*max(rows, fewRows) {
			return false
		}
	}
	o.fresh.Store(snap.Serial())
	return true
}

// Plan returns the job that runs a query with one parameter set. It uses a cached
// plan unless the best plan depends on the values.
func (c *Compiler) Plan(ctx context.Context, state stmtstate.State, st *Statement, q *sql.Query, set []*planner.Literal) (*coordinator.Job, error) {
	if g := st.generic; g != nil {
		st, q, set = g.Statement, g.Bound.Statement.(*sql.Query), g.oids
	}
	state.Rules = st.Scope.Rules // The cache keeps the plan under this scope.
	snap := c.cluster.Monitor.Sized(ctx)
	if st.version != snap.Version() || !st.Bound.Templatable() || st.reads.unversioned() {
		return c.customJob(ctx, state, st, set)
	}
	open, err := c.open(ctx, state, st, q, snap)
	if err != nil {
		return nil, err
	}
	if open.valueDependent || open.bounded && hasParams(open.root) {
		return c.customJob(ctx, state, st, set)
	}
	j := &coordinator.Job{Root: open.root, Args: set}
	j.Values, err = st.Bound.In(state.Context(ctx)).Arguments(set)
	if err != nil {
		return nil, err
	}
	if open.bounded {
		c.plans.custom.Add(1)
		return &coordinator.Job{Root: open.root, Args: set}, nil
	}
	j.Templates, err = c.template(ctx, state, open, j, snap, st)
	return j, err
}

func hasParams(n planner.Node) bool {
	return slices.ContainsFunc(planner.NodeExprs(n), planner.HasParams) || slices.ContainsFunc(n.Inputs(), hasParams)
}

// customJob plans a query for these values only.
func (c *Compiler) customJob(ctx context.Context, state stmtstate.State, st *Statement, set []*planner.Literal) (*coordinator.Job, error) {
	c.plans.custom.Add(1)
	bound, err := st.Substitute(state, set)
	if err != nil {
		return nil, err
	}
	root, err := c.Optimize(ctx, state, bound.(*sql.Query).Node)
	return &coordinator.Job{Root: root, Args: set}, err
}

// template finds or makes the plan of a job.
func (c *Compiler) template(ctx context.Context, state stmtstate.State, open *openPlan, j *coordinator.Job, snap *cluster.Snapshot, st *Statement) (*coordinator.Templates, error) {
	bind := j.Binder()
	tablets, err := planner.PrunedTablets(open.root, bind, cluster.Bounded{Snapshot: snap})
	if err != nil {
		return nil, fmt.Errorf("choosing tablets: %w", err)
	}
	key := templateKey{open: open, tablets: tabletsKey(tablets)}
	if t, ok := c.plans.templates.Get(key); ok {
		c.plans.hits.Add(1)
		return t, nil
	}
	c.plans.misses.Add(1)
	t, err := c.coordinator.Prepare(ctx, state, j, snap, st.EncodedSchema().Forwarded())
	if err != nil {
		return nil, err
	}
	bytes := pinnedFactor * int64(st.reads.pinned)
	if len(st.Text) > maxCachedText { // The template holds its constants, which no cached statement accounts for.
		bytes += constantFactor * int64(len(st.Text))
	}
	t.Resized = func() { c.plans.templates.Put(key, t, bytes+t.Bytes()) }
	t.Resized()
	return t, nil
}

func tabletsKey(list []catalog.TabletID) string {
	if len(list) == 0 {
		return ""
	}
	key := make([]byte, 0, 8*len(list))
	for _, id := range list {
		key = binary.LittleEndian.AppendUint64(key, uint64(id))
	}
	return string(key)
}

// CacheStats are the counters of the plan cache.
type CacheStats struct {
	Hits      uint64 // executions that reused a plan
	Misses    uint64 // executions that made a plan and cached it
	Custom    uint64 // executions planned for their parameter values alone
	Evictions uint64 // statements and plans dropped to make room
	Bytes     int64  // estimated size of the cache
}

// CacheStats returns the counters of the plan cache.
func (c *Compiler) CacheStats() CacheStats {
	statements, templates := c.plans.statements.Stats(), c.plans.templates.Stats()
	return CacheStats{
		Hits: c.plans.hits.Load(), Misses: c.plans.misses.Load(), Custom: c.plans.custom.Load(),
		Evictions: statements.Evictions + templates.Evictions, Bytes: statements.Bytes + templates.Bytes,
	}
}

// Without binds a statement again with one more rule off, bypassing the cache.
func (c *Compiler) Without(ctx context.Context, env txn.Env, st *Statement, r rules.Rule) (*Statement, error) {
	return c.bind(ctx, env, st.Scope.Without(r), st.Text, st.version, st.declared)
}

package planner

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
	"skein/planner/internal/rewrite"
)

// Description is what Distribute builds a Plan from.
type Description struct {
	QueryID string
	Root    Node
	Options Options
	// Bind supplies parameter values for tablet pruning only: the parameters stay unbound in the plan. It is nil for a
	// tree without parameters.
	Bind Binder
	// Cluster gives each stage one fragment per worker. If it is nil, each tablet has its own.
	Cluster Cluster
	// Workers, if set, read all tablets of which they have a replica, and get as few requests as possible. Otherwise the
	// planner chooses the workers. It needs a Cluster.
	Workers []catalog.NodeID
}

// Options tune Distribute.
type Options struct {
	// BroadcastThreshold is the most bytes that the smaller input of a join may
	// have for it to be broadcast; 0 never broadcasts anything but an empty
	// input.
	BroadcastThreshold uint64
	// GatheredRows is the most estimated groups that the coordinator finishes, and the most rows that it pulls for a
	// union with its own rows. Workers handle larger inputs.
	GatheredRows uint64
	// MaxSpill is stamped on every fragment: the bytes it may spill to disk for each tablet. 0 leaves
	// the bound to the node that runs the fragment.
	MaxSpill uint64
	// AwaitingRows is the fewest estimated rows for which the producers of an exchange wait for a join's dynamic
	// filter. 0 disables waiting.
	AwaitingRows uint64
	// FrequentRows is the fewest rows with one join key for that key to be treated as skewed, and spread over
	// fragments. 0 disables skew handling.
	FrequentRows uint64
	// PartitionedScans says that all workers can keep one partition of the rows that they scan.
	PartitionedScans bool
	// KeyRanges says that all workers can scan and route rows by key ranges.
	KeyRanges bool
	// SampledRanges says that all workers can compute windows and quantiles over ranges that they sample.
	SampledRanges bool
	// WholeTextFiles makes one fragment read all byte ranges of a text file.
	WholeTextFiles bool
	// DenseAggregates says that all workers accept the range of a group key.
	DenseAggregates bool
	// KeepOrder says that there is only one worker, and that it can return rows in their stored order.
	KeepOrder bool
}

// DefaultOptions are the Options to use when nothing else is asked for.
func DefaultOptions() Options {
	return Options{
		BroadcastThreshold: threshold.BroadcastBytes.Uint(), GatheredRows: threshold.GatheredRows.Uint(),
		MaxSpill: physical.DefaultMaxSpill, AwaitingRows: threshold.AwaitingRows.Uint(), FrequentRows: threshold.FrequentRows.Uint(),
	}
}

// Distribute turns a logical plan into a distributed one. It fails with an *UnknownTableError, *EmptyLayoutError or
// *InvalidPlanError, or with an error of the Locator or the Metadata.
//
// A scan runs in one fragment per worker, with the filters, projections and the partial phase of the aggregates, sorts
// and limits above it. The final phase runs on the coordinator, except that an aggregate with many groups is
// repartitioned among the workers. docs/internals/distributed-plans.md describes the join strategies.
func Distribute(d Description, locator Locator, metadata Metadata) (*Plan, error) {
	return DistributeContext(context.Background(), d, locator, metadata)
}

// DistributeContext is Distribute with cancellation: it returns the cause of a context that has ended. It skips the
// rules that ctx disables.
func DistributeContext(ctx context.Context, d Description, locator Locator, metadata Metadata) (*Plan, error) {
	p, s, err := distribute(ctx, d, locator, metadata, nil, true)
	if err != nil {
		return nil, err
	}
	s = p.gatherResult(s)
	return p.finish(d, s), nil
}

// distribute validates and lowers a tree, up to the stage that yields its rows. to is nil
// unless workers write those rows. inOrder says whether their order matters.
func distribute(ctx context.Context, d Description, locator Locator, metadata Metadata, to *WriteTarget, inOrder bool) (*distributor, *stage, error) {
	if _, err := logical.Validate(d.Root, d.Bind != nil); err != nil {
		return nil, nil, err
	}
	env := &environment{locator: locator, metadata: metadata, options: d.Options, on: rules.From(ctx).On}
	if env.on(rules.WorkerFragments) {
		env.cluster = d.Cluster
	}
	if env.cluster != nil && env.on(rules.SeparateAggregates) {
		var err error
		d.Root, err = rewrite.SeparateAggregates(ctx, d.Root, metadata)
		if err != nil {
			return nil, nil, cmp.Or(context.Cause(ctx), err)
		}
	}
	root := logical.WithoutBarriers(d.Root)
	if env.cluster != nil && env.on(rules.NearestJoin) {
		root = rewrite.NearestJoins(root)
	}
	env.keyColumns = sync.OnceValue(func() map[logical.Origin]bool { return keyColumnsOf(root) })
	env.fileOrder = newFileOrder(root, to, inOrder)
	order := newRowOrder(env, root, inOrder)
	pass := func(c choices) (*distributor, *stage, error) {
		p := &distributor{environment: env, choices: c, ctx: ctx, bind: d.Bind, order: order, graph: &graph{environment: env}}
		p.scans = &scanPlanner{environment: env, graph: p.graph, only: c.only, workers: c.workers, scanOf: make(map[*physical.TabletScan]*tableScan)}
		p.joins = &joinPlanner{environment: env, graph: p.graph, scans: p.scans}
		s, err := p.plan(root)
		return p, s, err
	}
	var first choices
	env.routed = len(d.Workers) > 0 && env.cluster != nil && env.on(rules.FewWorkers)
	if env.routed {
		first.workers = d.Workers
		if len(d.Workers) == 1 {
			env.lastSteps = lastStepsOf(root)
		}
	}
	p, s, err := pass(first)
	if err == nil && to == nil && p.soleWorker() == 0 { // A write needs the leaders of its target.
		if workers := p.fewerWorkers(s.est.Rows); workers != nil {
			p, s, err = pass(choices{workers: workers})
		}
	}
	if err != nil {
		return nil, nil, err
	}
	if to != nil && len(to.Table.Partitioning.Columns) > 0 && s.placement.keyRanges() == nil { // The rows may already be partitioned like the target table.
		s.placement.markUsed()
	}
	if c, again := p.choose(); again {
		return pass(c)
	}
	return p, s, nil
}

// environment holds the inputs of planning, which do not change during it.
type environment struct {
	locator   logical.Locator
	metadata  logical.Metadata
	options   Options
	on        func(rules.Rule) bool
	cluster   Cluster        // nil: each tablet has its own fragments
	routed    bool           // Description.Workers applies
	lastSteps []logical.Node // those that the only worker of a routed plan runs in place of the coordinator
	fileOrder *fileOrder     // nil without divided files
	// keyColumns returns the stored columns that the tree joins, groups or partitions by.
	keyColumns func() map[logical.Origin]bool
}

// distributor lowers each node of a tree to a stage of one plan.
type distributor struct {
	*environment
	choices
	ctx  context.Context
	bind physical.Binder

	graph *graph
	scans *scanPlanner
	joins *joinPlanner
	order rowOrder

	tableScans []*tableScan // in planning order
	commons    map[logical.CommonID]*commonTable
	readsFiles bool
	branches   int  // of all unions so far
	inLastStep bool // one of lastSteps is being planned
	inPacked   bool // a branch of a packed union is being planned

	lowerLevel   *logical.Aggregate // the input of the aggregate that is being planned, if it is one
	groupLimit   groupLimit         // of the aggregate that is planned next
	keepsWorkers bool               // see keepWorkers
}

func (p *distributor) plan(n logical.Node) (*stage, error) {
	if err := context.Cause(p.ctx); err != nil {
		return nil, err
	}
	wanted, inLastStep := p.order.wanted, p.inLastStep
	p.inLastStep = slices.Contains(p.lastSteps, n)
	p.order.wanted = p.order.below(n, wanted)
	s, err := p.lowerNode(n)
	p.order.wanted, p.inLastStep = wanted, inLastStep
	if err != nil {
		return nil, err
	}
	return s, context.Cause(p.ctx)
}

func (p *distributor) lowerNode(n logical.Node) (*stage, error) {
	switch n := n.(type) {
	case *logical.Scan:
		return p.planScan(n)
	case *logical.Values:
		return p.planValues(n), nil
	case *logical.Filter:
		return p.planFilter(n)
	case *logical.Project:
		return p.planProject(n)
	case *logical.Aggregate:
		return p.planAggregate(countingFiles(n))
	case *logical.Join:
		return p.planJoin(n, false)
	case *logical.NearestJoin:
		return p.planJoin(n.Join(), true)
	case *logical.Union:
		return p.planUnion(n)
	case *logical.Unnest:
		return p.planUnnest(n)
	case *logical.Window:
		return p.planWindow(n, nil)
	case *logical.Sort:
		return p.planSort(n)
	case *logical.Limit:
		return p.planLimit(limitingFiles(n))
	case *logical.With:
		return p.planWith(n)
	case *logical.CommonScan:
		return p.planCommonScan(n)
	case *logical.Recursive:
		return p.planRecursive(n)
	}
	return nil, logical.Invalidf("%T cannot be distributed", n)
}

// finish numbers the fragments that were not fused, their exchanges and their inputs.
func (p *distributor) finish(d Description, root *stage) *physical.Plan {
	plan := &physical.Plan{QueryID: d.QueryID, MetadataVersion: p.metadata.Version(), Schema: root.schema}
	p.scans.keepRestartable()
	for _, scan := range p.tableScans {
		p.scans.enforceRanges(scan)
	}
	for _, b := range p.graph.fragments {
		if b.fused {
			continue
		}
		b.ID = physical.FragmentID(len(plan.Fragments))
		b.recordEstimate()
		numberInputs(b.Operators)
		plan.Fragments = append(plan.Fragments, &b.Fragment)
	}
	for _, e := range p.graph.edges {
		e.Producer, e.Consumer = e.producer.ID, e.consumer.ID
		plan.Exchanges = append(plan.Exchanges, &e.Exchange)
	}
	p.awaitKeys(plan)
	if p.cluster != nil {
		shareSpill(plan)
	}
	return plan
}

// numberInputs renumbers the inputs of one fragment from 0 in operator order.
func numberInputs(ops []physical.Operator) {
	numbers := make(map[int]int)
	for _, op := range ops {
		if s, ok := op.(*physical.ExchangeSource); ok {
			n, seen := numbers[s.Input]
			if !seen {
				n = len(numbers)
				numbers[s.Input] = n
			}
			s.Input = n
		}
	}
}

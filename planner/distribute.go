package planner

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/internal/base/fingerprint"
	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// Description is what Distribute builds a Plan from.
type Description struct {
	QueryID string
	Root    Node
	Options Options
	// Bind, for a tree whose parameters are open and stay so in the plan, gives
	// them values to choose tablets by; nil for a tree without parameters.
	Bind Binder
	// Cluster gives each stage one fragment per worker. If it is nil, each tablet has its own.
	Cluster Cluster
}

// Options tune Distribute.
type Options struct {
	// BroadcastThreshold is the most bytes that the smaller input of a join may
	// have for it to be broadcast; 0 never broadcasts anything but an empty
	// input.
	BroadcastThreshold uint64
	// GatheredRows is the most groups that the coordinator finishes, as far as
	// statistics tell, and the most rows that it pulls for a union with its own. More
	// are handled next to the tablets.
	GatheredRows uint64
	// MaxSpill is stamped on every fragment: the bytes it may spill to disk for each tablet. 0 leaves
	// the bound to the node that runs the fragment.
	MaxSpill uint64
	// AwaitingRows is the fewest rows that the fragments behind an exchange are
	// expected to work on for them to wait for a join's keys; 0 lets none wait.
	AwaitingRows uint64
	// FrequentRows is the fewest rows with one join key that are spread over fragments
	// where they would crowd one; 0 spreads none.
	FrequentRows uint64
}

// DefaultOptions are the Options to use when nothing else is asked for.
func DefaultOptions() Options {
	return Options{
		BroadcastThreshold: threshold.BroadcastBytes.Uint(), GatheredRows: threshold.GatheredRows.Uint(),
		MaxSpill: physical.DefaultMaxSpill, AwaitingRows: threshold.AwaitingRows.Uint(), FrequentRows: threshold.FrequentRows.Uint(),
	}
}

// Distribute lowers a tree onto tablets. It fails with an *UnknownTableError,
// *EmptyLayoutError or *InvalidPlanError, or with what the Locator or the
// Metadata answered.
//
// Every operator runs in as many fragments as its input allows: scans in one
// fragment per worker, filters, projections and the first half of aggregates,
// sorts and limits with them; the second half runs on the coordinator, but that of
// aggregates with many groups in fragments that these are divided among. Joins
// are, by first that applies, gathered (an input already is on the
// coordinator), colocated, following (one side's rows are divided by the keys, the
// other's go after them) or broadcast, whichever costs less, or repartitioned.
func Distribute(d Description, locator Locator, metadata Metadata) (*Plan, error) {
	return DistributeContext(context.Background(), d, locator, metadata)
}

// DistributeContext is Distribute, and returns the cause of ctx when that ends.
// It leaves out the rules that ctx turns off.
func DistributeContext(ctx context.Context, d Description, locator Locator, metadata Metadata) (*Plan, error) {
	p, s, err := distribute(ctx, d, locator, metadata, nil)
	if err != nil {
		return nil, err
	}
	s = p.gather(s)
	return p.finish(d, s), nil
}

// distribute validates and lowers a tree, up to the stage that yields its rows. to is nil
// unless workers write those rows.
func distribute(ctx context.Context, d Description, locator Locator, metadata Metadata, to *WriteTarget) (*distributor, *stage, error) {
	if _, err := logical.Validate(d.Root, d.Bind != nil); err != nil {
		return nil, nil, err
	}
	fresh := distributor{ctx: ctx, locator: locator, metadata: metadata, options: d.Options, bind: d.Bind, on: rules.From(ctx).On}
	if fresh.on(rules.WorkerFragments) {
		fresh.cluster = d.Cluster
	}
	pass := func(c choices) (*distributor, *stage, error) {
		p := fresh
		p.choices, p.scanOf = c, make(map[*physical.TabletScan]*tableScan)
		s, err := p.plan(d.Root)
		return &p, s, err
	}
	p, s, err := pass(choices{})
	if err != nil {
		return nil, nil, err
	}
	if to != nil && len(to.Table.Partitioning.Columns) > 0 { // The rows may be at their writers already.
		s.placement.rely()
	}
	if c, again := p.choose(); again {
		return pass(c)
	}
	return p, s, nil
}

// distributor builds one plan. Fragments and edges are appended as they come
// to be and numbered at the end, because colocated joins fuse fragments.
type distributor struct {
	ctx      context.Context
	locator  logical.Locator
	metadata logical.Metadata
	options  Options
	bind     physical.Binder
	on       func(rules.Rule) bool
	cluster  Cluster // nil: each tablet has its own fragments
	choices

	fragments []*building
	edges     []*edge // index: exchange id
	inputs    int     // groups of exchange sources so far
	commons   map[logical.CommonID]*commonTable

	scans      []*tableScan // in planning order
	scanOf     map[*physical.TabletScan]*tableScan
	layouts    []*layout             // of the hashed tables among them
	shares     uint32                // scans that have a Share
	widest     []physical.Assignment // the places of the scan with the most workers
	readsFiles bool

	branches int  // of all unions so far
	inPacked bool // a branch of a packed union is being planned
}

// building is a fragment under construction.
type building struct {
	physical.Fragment
	// tablets are those that the fragment scans, nodes the workers known to
	// host all of them (nil: not known).
	tablets  []catalog.TabletID
	nodes    []catalog.NodeID
	scanned  uint64 // stored rows that it reads
	incoming []*edge
	pinned   bool // to the coordinator: it needs the session
	fused    bool // into another fragment: not part of the plan
}

func (b *building) onCoordinator() bool { return b.Assignment == physical.Coordinator }

func (b *building) push(ops ...physical.Operator) {
	b.settle()
	b.Operators = append(b.Operators, ops...)
}

// insert adds operators with their estimated rows, at the end or in front.
func (b *building) insert(ops []physical.Operator, rows []uint64, front bool) {
	b.settle()
	if front {
		b.Operators, b.OperatorRows = slices.Concat(ops, b.Operators), slices.Concat(rows, b.OperatorRows)
	} else {
		b.Operators, b.OperatorRows = append(b.Operators, ops...), append(b.OperatorRows, rows...)
	}
}

// restrict notes that only some workers can run the fragment. nil says nothing.
func (b *building) restrict(nodes []catalog.NodeID) {
	if b.nodes == nil {
		b.nodes = nodes
	} else if nodes != nil {
		b.nodes = logical.IntersectNodes(b.nodes, nodes)
	}
}

// settle notes the fragment's estimate as that of the operators pushed last: by
// the time of the next push it accounts for them.
func (b *building) settle() {
	for len(b.OperatorRows) < len(b.Operators) {
		b.OperatorRows = append(b.OperatorRows, b.EstimatedRows)
	}
}

// output is the rows that the operator pushed last is expected to put out.
func (b *building) output() uint64 {
	b.settle()
	if n := len(b.OperatorRows); n > 0 {
		return b.OperatorRows[n-1]
	}
	return b.EstimatedRows
}

// expects notes the rows that the operator pushed last puts out, where that is
// not the fragment's estimate.
func (b *building) expects(rows uint64) {
	b.settle()
	if n := len(b.OperatorRows); n > 0 {
		b.OperatorRows[n-1] = rows
	}
}

// edge is an exchange whose ends may still be fused into other fragments.
type edge struct {
	physical.Exchange
	producer, consumer *building
}

func (p *distributor) plan(n logical.Node) (*stage, error) {
	if err := context.Cause(p.ctx); err != nil {
		return nil, err
	}
	s, err := p.lowerNode(n)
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
		return p.planAggregate(n)
	case *logical.Join:
		return p.planJoin(n)
	case *logical.Union:
		return p.planUnion(n)
	case *logical.Unnest:
		return p.planUnnest(n)
	case *logical.Window:
		return p.planWindow(n, nil)
	case *logical.Sort:
		return p.planSort(n)
	case *logical.Limit:
		return p.planLimit(n)
	case *logical.With:
		return p.planWith(n)
	case *logical.CommonScan:
		return p.planCommonScan(n)
	case *logical.Recursive:
		return p.planRecursive(n)
	}
	return nil, logical.Invalidf("%T cannot be distributed", n)
}

func (p *distributor) newFragment(at physical.Assignment, rows, bytes uint64, ops ...physical.Operator) *building {
	b := &building{Fragment: physical.Fragment{
		Assignment: at, Operators: ops, EstimatedRows: rows, EstimatedBytes: bytes, MaxSpill: p.options.MaxSpill,
	}}
	p.fragments = append(p.fragments, b)
	return b
}

// wire connects every producer of s to every consumer. The consumers' sources
// form one input of theirs; sources are appended to a consumer's operators or,
// with front, put before them.
func (p *distributor) wire(s *stage, consumers []*building, kind physical.ExchangeKind, keys []int, front bool) {
	input := p.inputs
	p.inputs++
	names := fingerprint.Of(s.schema)
	sources := make([][]physical.Operator, len(consumers))
	rows := make([][]uint64, len(consumers))
	for _, producer := range s.producers {
		sent := producer.output()
		for i, consumer := range consumers {
			id := physical.ExchangeID(len(p.edges))
			x := physical.Exchange{ID: id, Kind: kind, Keys: keys, Partitions: 1, Schema: s.schema, Fingerprint: names}
			if kind == physical.HashRepartitionExchange {
				x.Partition, x.Partitions = i, len(consumers)
			}
			e := &edge{Exchange: x, producer: producer, consumer: consumer}
			p.edges, consumer.incoming = append(p.edges, e), append(consumer.incoming, e)
			producer.push(&physical.ExchangeSink{Exchange: id})
			sources[i] = append(sources[i], &physical.ExchangeSource{Exchange: id, Input: input, Schema: s.schema})
			rows[i] = append(rows[i], cost.CeilDiv(sent, uint64(x.Partitions)))
		}
	}
	for i, consumer := range consumers {
		consumer.insert(sources[i], rows[i], front)
	}
}

// wireByHash connects every producer of s to every consumer, each of which gets
// the rows of one partition of the keys.
func (p *distributor) wireByHash(s *stage, consumers []*building, keys []int, grain uint, front bool) {
	before := len(p.edges)
	p.wire(s, consumers, physical.HashRepartitionExchange, keys, front)
	for _, e := range p.edges[before:] {
		e.Grain = grain
	}
}

// toCoordinator pulls a stage into a new coordinator fragment.
func (p *distributor) toCoordinator(s *stage, est cost.Estimate, kind physical.ExchangeKind, keys []int) *building {
	b := p.newFragment(physical.Coordinator, est.Rows, est.Bytes)
	p.wire(s, []*building{b}, kind, keys, false)
	return b
}

// gather makes the root: the stage itself when it is one coordinator fragment.
func (p *distributor) gather(s *stage) *stage {
	if s.coordinator() != nil {
		return s
	}
	b := p.toCoordinator(s, s.est, physical.MergeExchange, nil)
	return s.moved(s.schema, s.est, b)
}

// finish numbers what is left of the fragments, the exchanges between them and
// the inputs of each.
func (p *distributor) finish(d Description, root *stage) *physical.Plan {
	plan := &physical.Plan{QueryID: d.QueryID, MetadataVersion: p.metadata.Version(), Schema: root.schema}
	p.keepRestartable()
	for _, b := range p.fragments {
		if b.fused {
			continue
		}
		b.ID = physical.FragmentID(len(plan.Fragments))
		b.settle()
		numberInputs(b.Operators)
		plan.Fragments = append(plan.Fragments, &b.Fragment)
	}
	for _, e := range p.edges {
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

package planner

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// readRows is how many rows a scan reads in the time in which another operator handles one.
const readRows = 8

// HasKeySets reports whether a runtime filter can be made of the values of a
// physical type.
func HasKeySets(dt arrow.DataType) bool {
	switch dt.ID() {
	case arrow.INT16, arrow.INT32, arrow.INT64, arrow.DATE32, arrow.DECIMAL64, arrow.TIMESTAMP:
		return true
	}
	return false
}

// keySearch finds the exchanges whose rows are looked up in a join's stored side
// that is small and soon there: what produces them had better know the keys first,
// and drop the others where it reads them. To be wrong costs time only, for every
// consumer says what it looks for, be it anything.
type keySearch struct {
	plan     *physical.Plan
	metadata logical.Metadata
	least    uint64 // Options.AwaitingRows
	done     map[joinPlace]bool
	outgoing [][]*physical.Exchange // by producer
}

// joinPlace is a join in all fragments of a stage: by a fragment that sends rows
// there and the join's place in the program.
type joinPlace struct {
	producer physical.FragmentID
	at       int
}

// awaitKeys marks the exchanges of a plan that await keys.
func (p *distributor) awaitKeys(plan *physical.Plan) {
	if p.options.AwaitingRows == 0 || !p.on(rules.AwaitJoinKeys) {
		return
	}
	s := &keySearch{plan: plan, metadata: p.metadata, least: p.options.AwaitingRows, done: map[joinPlace]bool{}}
	s.outgoing = make([][]*physical.Exchange, len(plan.Fragments))
	for _, x := range plan.Exchanges {
		s.outgoing[x.Producer] = append(s.outgoing[x.Producer], x)
	}
	for _, f := range plan.Fragments {
		if joinsReceived(f.Operators) {
			s.fragment(f)
		}
	}
}

func joinsReceived(ops []physical.Operator) bool {
	receives, joins := false, false
	for _, op := range ops {
		switch op.(type) {
		case *physical.ExchangeSource:
			receives = true
		case *physical.HashJoin:
			joins = true
		}
	}
	return receives && joins
}

// received is a stream of a fragment's program and, where its rows come from an
// exchange, which columns they still have of it.
type received struct {
	first   int    // operator of the stream
	rows    uint64 // expected
	sources []*physical.ExchangeSource
	columns []int // of the sources, by column of the stream; -1 for others
}

func newReceived(first int, op *physical.ExchangeSource) *received {
	r := &received{first: first, sources: []*physical.ExchangeSource{op}}
	for c := range op.Schema.NumFields() {
		r.columns = append(r.columns, c)
	}
	return r
}

// passes keeps the columns that an operator passes on: from[i] is the one that
// becomes column i.
func (r *received) passes(from []int) {
	columns := make([]int, len(from))
	for i, c := range from {
		if columns[i] = -1; c >= 0 && c < len(r.columns) {
			columns[i] = r.columns[c]
		}
	}
	r.columns = columns
}

// fragment follows the streams of a program to its joins.
func (s *keySearch) fragment(f *physical.Fragment) {
	var stack []*received
	for i, op := range f.Operators {
		switch op := op.(type) {
		case *physical.ExchangeSink:
			return
		case *physical.TabletScan, *physical.FileScan, *physical.ValuesSource:
			stack = append(stack, &received{first: i})
		case *physical.ExchangeSource:
			if physical.ContinuesInput(f.Operators, i) {
				top := stack[len(stack)-1]
				top.sources, top.rows = append(top.sources, op), cost.SaturatingAdd(top.rows, f.OperatorRows[i])
				continue
			}
			stack = append(stack, newReceived(i, op))
		case *physical.UnionAll:
			stack = stack[:len(stack)-op.Inputs+1]
			stack[len(stack)-1].columns = nil
		case *physical.RecursiveOp:
			stack = stack[:len(stack)-op.Inputs]
			stack[len(stack)-1].columns = nil
		case *physical.HashJoin:
			left, right := stack[len(stack)-2], stack[len(stack)-1]
			stack = append(stack[:len(stack)-2], s.join(f, i, op, left, right))
		default:
			stack[len(stack)-1].unary(op)
		}
		stack[len(stack)-1].rows = f.OperatorRows[i]
	}
}

// unary follows the columns through an operator with one input.
func (r *received) unary(op physical.Operator) {
	switch op := op.(type) {
	case *physical.FilterOp:
	case *physical.ProjectOp:
		from := make([]int, len(op.Exprs))
		for i, e := range op.Exprs {
			from[i] = -1
			if c, ok := e.(*logical.Column); ok {
				from[i] = c.Index
			}
		}
		r.passes(from)
	case *physical.PartialAggregate:
		r.passes(op.GroupBy)
	case *physical.FinalAggregate:
		r.passes(op.GroupBy)
	case *physical.CompleteAggregate:
		r.passes(op.GroupBy)
	default:
		r.columns = nil // it may need the rows that are dropped
	}
}

// join looks at one join, operator at of a fragment, and returns its output.
func (s *keySearch) join(f *physical.Fragment, at int, op *physical.HashJoin, left, right *received) *received {
	probe, stored, end := left, right, at
	if op.Build == logical.BuildLeft {
		probe, stored, end = right, left, right.first
	}
	by := threshold.AwaitedSelectivity
	if f.Assignment.Node != 0 && len(probe.sources) > 1 && onlyStreams(s.plan.Fragments[s.plan.Exchanges[probe.sources[0].Exchange].Producer]) {
		by = threshold.Reduction // The wait costs nothing, and each dropped row would have crossed the network.
	}
	if op.Kind.DropsUnmatched(op.Build) && selective(f.OperatorRows[at], stored.rows, probe.rows, by) && probe.hasKeySet(op) {
		s.mark(f, at, probe.sources, stored.first, end)
	}
	return &received{first: left.first, sources: probe.sources, columns: passedColumns(op, probe.columns)}
}

// hasKeySet reports whether a runtime filter of a join that looks the rows up can be
// followed to the exchange that they come from.
func (r *received) hasKeySet(op *physical.HashJoin) bool {
	return slices.ContainsFunc(op.On, func(key logical.JoinKey) bool {
		column := key.Left
		if op.Build == logical.BuildLeft {
			column = key.Right
		}
		if key.NullSafe || column >= len(r.columns) || r.columns[column] < 0 {
			return false
		}
		return HasKeySets(catalog.PhysicalType(r.sources[0].Schema.Field(r.columns[column]).Type))
	})
}

// passedColumns are the columns of a join's output where those of the input that it looks up
// are known, and -1 for the others.
func passedColumns(op *physical.HashJoin, probe []int) []int {
	others := slices.Repeat([]int{-1}, max(0, op.Schema.NumFields()-len(probe)))
	if op.Build == logical.BuildRight {
		return append(slices.Clip(probe), others...)
	}
	switch op.Kind {
	case logical.SemiJoin, logical.AntiJoin, logical.MarkJoin: // the output has no columns of the right input
		return nil
	}
	return append(others, probe...)
}

// selective reports whether a join keeps few of the rows that it looks up: one in by, or fewer.
func selective(kept, stored, probed uint64, by threshold.Size) bool {
	return cost.SaturatingMul(max(kept, stored), by.Uint()) <= probed
}

// mark has the producers of a join's probe side wait for the keys of its stored side,
// which operators from up to end of a fragment compute, where that is worth it.
func (s *keySearch) mark(f *physical.Fragment, at int, probe []*physical.ExchangeSource, from, end int) {
	first := s.plan.Exchanges[probe[0].Exchange]
	place := joinPlace{producer: first.Producer, at: at}
	if s.done[place] || first.AwaitsKeys {
		return
	}
	s.done[place] = true
	sending, seen, streaming := uint64(0), map[physical.FragmentID]bool{}, true
	for _, source := range probe {
		x := s.plan.Exchanges[source.Exchange]
		if x.Kind == physical.SharedExchange || s.plan.Fragments[x.Producer].Assignment == physical.Coordinator {
			return
		}
		sending = cost.SaturatingAdd(sending, s.below(x.Producer, seen))
		streaming = streaming && onlyStreams(s.plan.Fragments[x.Producer])
	}
	siblings := uint64(len(s.outgoing[first.Producer]))
	storing := cost.SaturatingMul(s.work(f, from, end), siblings)
	seen = map[physical.FragmentID]bool{}
	for _, op := range f.Operators[from:end] {
		if source, ok := op.(*physical.ExchangeSource); ok {
			storing = cost.SaturatingAdd(storing, s.below(s.plan.Exchanges[source.Exchange].Producer, seen))
		}
	}
	if sending < s.least || storing > sending && !streaming {
		return
	}
	for _, source := range probe {
		for _, x := range s.outgoing[s.plan.Exchanges[source.Exchange].Producer] {
			x.AwaitsKeys = true
		}
	}
}

// onlyStreams reports whether a fragment sends rows as it reads them. It can do nothing before
// its consumers read, so waiting for their keys delays nothing.
func onlyStreams(f *physical.Fragment) bool {
	return !slices.ContainsFunc(f.Operators, func(op physical.Operator) bool {
		switch op.(type) {
		case *physical.TabletScan, *physical.FileScan, *physical.FilterOp, *physical.ProjectOp, *physical.ExchangeSink:
			return false
		}
		return true
	})
}

// below is the work of a fragment and of those that it reads from, without what has
// been seen.
func (s *keySearch) below(id physical.FragmentID, seen map[physical.FragmentID]bool) uint64 {
	if seen[id] {
		return 0
	}
	seen[id] = true
	f := s.plan.Fragments[id]
	sum := s.work(f, 0, len(f.Operators))
	for _, op := range f.Operators {
		if source, ok := op.(*physical.ExchangeSource); ok {
			sum = cost.SaturatingAdd(sum, s.below(s.plan.Exchanges[source.Exchange].Producer, seen))
		}
	}
	return sum
}

// work is the rows that operators of a fragment put out, and a share of those that
// its scans look at.
func (s *keySearch) work(f *physical.Fragment, from, end int) uint64 {
	sum := uint64(0)
	for i, op := range f.Operators[from:end] {
		if _, sink := op.(*physical.ExchangeSink); sink {
			break
		}
		sum = cost.SaturatingAdd(sum, f.OperatorRows[from+i])
		if scan, ok := op.(*physical.TabletScan); ok && scan.Filter != nil {
			if stats, err := s.metadata.TableStats(scan.Table); err == nil {
				sum = cost.SaturatingAdd(sum, stats.Rows/uint64(max(1, len(scan.Table.Tablets)))*uint64(len(scan.Reads()))/readRows)
			}
		}
	}
	return sum
}

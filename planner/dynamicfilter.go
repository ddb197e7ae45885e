package planner

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/internal/exec/hashing"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// readRows is how many rows a scan reads in the time in which another operator handles one.
const readRows = 8

// HasKeySets reports whether a runtime filter can be made of the values of a
// physical type.
func HasKeySets(dt arrow.DataType) bool { return hashing.IsIntegerKey(dt) }

// dynamicFilterSearch finds the exchanges that feed a join whose build side is small and ready early. Their producers
// should wait for the join's keys, and drop other rows in their scans. A wrong choice costs only time, because every
// consumer sends a filter, even one that accepts all rows.
type dynamicFilterSearch struct {
	plan     *physical.Plan
	metadata logical.Metadata
	least    uint64 // Options.AwaitingRows
	deep     bool   // filters also reach exchanges through build sides and other exchanges
	done     map[filterTarget]bool
	outgoing [][]*physical.Exchange // by producer
	streams  [][]*stream            // by fragment; nil until they are needed
}

// filterTarget is a column of an exchange that a join's dynamic filter reaches, in all fragments of a stage.
type filterTarget struct {
	producer     physical.FragmentID // of the exchange's first source
	join, column int                 // the join's place in its program
}

// filterSource is the build side of a selective join.
type filterSource struct {
	fragment     *physical.Fragment
	join, stored *stream
}

// awaitKeys marks the exchanges of a plan that await keys.
func (p *distributor) awaitKeys(plan *physical.Plan) {
	if p.options.AwaitingRows == 0 || !p.on(rules.AwaitJoinKeys) {
		return
	}
	s := &dynamicFilterSearch{plan: plan, metadata: p.metadata, least: p.options.AwaitingRows, deep: p.cluster != nil, done: map[filterTarget]bool{}}
	s.streams = make([][]*stream, len(plan.Fragments))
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

func (s *dynamicFilterSearch) streamsOf(id physical.FragmentID) []*stream {
	if s.streams[id] == nil {
		s.streams[id] = streamsOf(s.plan.Fragments[id])
	}
	return s.streams[id]
}

// fragment follows the keys of each join in a fragment to the exchanges.
func (s *dynamicFilterSearch) fragment(f *physical.Fragment) {
	for _, join := range s.streamsOf(f.ID) {
		op, ok := join.op.(*physical.HashJoin)
		if !ok || !op.Kind.DropsUnmatched(op.Build) {
			continue
		}
		probe, stored := join.sides(op)
		for _, key := range op.On {
			if key.NullSafe {
				continue
			}
			column, _ := keyColumns(op, key)
			probe.trace(column, false, func(received *stream, column int, built bool) {
				by := threshold.AwaitedSelectivity
				if f.Assignment.Node != 0 && len(received.sources) > 1 && onlyStreams(s.producerOf(received.sources[0])) {
					by = threshold.Reduction // The wait costs nothing, and each dropped row would have crossed the network.
				}
				if selective(join.rows, stored.rows, probe.rows, by) {
					s.mark(filterSource{f, join, stored}, received, column, built)
				}
			})
		}
	}
}

func (s *dynamicFilterSearch) producerOf(source *physical.ExchangeSource) *physical.Fragment {
	return s.plan.Fragments[s.plan.Exchanges[source.Exchange].Producer]
}

// selective reports whether a join keeps at most one in by of its probe rows.
func selective(kept, stored, probed uint64, by threshold.Size) bool {
	return cost.SaturatingMul(max(kept, stored), by.Uint()) <= probed
}

// mark has the producers of an input wait for keys, where that is worth it. It then follows the keys
// to the inputs of those producers. An indirect input is not simply the join's probe side, so its size
// is compared with the number of keys.
func (s *dynamicFilterSearch) mark(keys filterSource, received *stream, column int, indirect bool) {
	first := s.plan.Exchanges[received.sources[0].Exchange]
	place := filterTarget{first.Producer, keys.join.at, column}
	if s.done[place] || !HasKeySets(catalog.PhysicalType(received.sources[0].Schema.Field(column).Type)) ||
		indirect && !(s.deep && selective(0, keys.stored.rows, received.rows, threshold.AwaitedSelectivity)) {
		return
	}
	s.done[place] = true
	if !first.AwaitsKeys && !s.worthWaiting(keys, received.sources) {
		return
	}
	for _, source := range received.sources {
		producer := s.producerOf(source).ID
		for _, x := range s.outgoing[producer] {
			x.AwaitsKeys = true
		}
		if s.deep {
			streams := s.streamsOf(producer)
			streams[len(streams)-1].trace(column, true, func(below *stream, column int, _ bool) { s.mark(keys, below, column, true) })
		}
	}
}

// worthWaiting reports whether the producers of some sources have much to send, and would not be
// done before the keys are known.
func (s *dynamicFilterSearch) worthWaiting(keys filterSource, sources []*physical.ExchangeSource) bool {
	sending, seen, streaming := uint64(0), map[physical.FragmentID]bool{}, true
	for _, source := range sources {
		producer := s.producerOf(source)
		if s.plan.Exchanges[source.Exchange].Kind == physical.SharedExchange || producer.Assignment == physical.Coordinator {
			return false
		}
		sending = cost.SaturatingAdd(sending, s.below(producer.ID, seen))
		streaming = streaming && onlyStreams(producer)
	}
	from, end := keys.stored.first, keys.stored.at+1
	storing := cost.SaturatingMul(s.work(keys.fragment, from, end), uint64(len(s.outgoing[s.producerOf(sources[0]).ID])))
	seen = map[physical.FragmentID]bool{}
	for _, op := range keys.fragment.Operators[from:end] {
		if source, ok := op.(*physical.ExchangeSource); ok {
			storing = cost.SaturatingAdd(storing, s.below(s.producerOf(source).ID, seen))
		}
	}
	return sending >= s.least && (storing <= sending || streaming)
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

// below returns the work of a fragment and of its producers, skipping fragments in seen.
func (s *dynamicFilterSearch) below(id physical.FragmentID, seen map[physical.FragmentID]bool) uint64 {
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
func (s *dynamicFilterSearch) work(f *physical.Fragment, from, end int) uint64 {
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

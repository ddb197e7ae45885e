package planner

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/internal/exec/aggregate"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// quantilePlan lowers an aggregate of exact quantiles without moving its rows. The workers count their rows in each
// range of the values, which shows the few ranges that hold the wanted ranks. They send the values of those ranges.
// For any other range they send one value, weighted by the range's count.
type quantilePlan struct {
	*distributor
	node   *logical.Aggregate
	groups []int // the leading columns of all its stages
}

// selectsQuantiles reports whether a quantilePlan suits an aggregate over a stage.
func (p *distributor) selectsQuantiles(n *logical.Aggregate, s *stage) bool {
	other := func(c logical.AggCall) bool { return c.Arg != n.Calls[0].Arg || !n.IsPlainQuantile(c) }
	return p.options.SampledRanges && len(n.Calls) > 0 && !slices.ContainsFunc(n.Calls, other) &&
		p.spreads(s, rules.RangeQuantiles) && s.est.FewGroups(n.GroupBy, len(s.producers))
}

func (p *distributor) planQuantiles(n *logical.Aggregate, s *stage, schema *arrow.Schema, est cost.Estimate) *stage {
	q := quantilePlan{p, n, ordinals(len(n.GroupBy))}
	value := len(q.groups)
	s = s.onlyColumns(append(slices.Clone(n.GroupBy), n.Calls[0].Arg))
	if values, known := s.est.Groups(ordinals(value + 1)); known && values <= threshold.SampledKeys.Uint() {
		s = q.counted(s, value, values)
	} else {
		s = q.candidates(s)
	}
	if len(q.groups) == 0 {
		s = p.graph.gather(s)
	} else {
		s = p.scans.repartitioned(s, q.groups, 0)
	}
	project, calls := q.weightedCalls(s.schema)
	final := &physical.CompleteAggregate{GroupBy: q.groups, Calls: calls, Schema: schema}
	return s.inPlace([]physical.Operator{project, final}, schema, est, q.groups)
}

// candidates turns the groups and a value into the groups, a value and a weight, which have the same quantiles.
func (q quantilePlan) candidates(s *stage) *stage {
	value, fractions := len(q.groups), q.fractions()
	finer := min(1+fractions/16, 8)
	ranges := threshold.QuantileRanges.Int() * finer
	rows := q.numbered(s, []logical.SortKey{{Column: value}}, ranges, threshold.SampledKeys.Int()*finer)
	example := logical.AggCall{Func: logical.AnyValue, Arg: value, DataType: s.schema.Field(value).Type, Name: "value"}
	counts := q.counted(q.graph.spooled(rows), value+1, uint64(ranges), example) // the groups, a range, its weight and a value
	wanted := q.wantedRanges(q.graph.spooled(counts).onlyColumns(ordinals(value + 2)))

	inside, outside := q.graph.spooled(rows), q.graph.spooled(counts)
	q.graph.wire(wanted, slices.Concat(inside.producers, outside.producers), physical.BroadcastExchange, nil, false)
	filter := func(s *stage, kind logical.JoinKind, column int, rows uint64) *stage {
		on := []logical.JoinKey{{Left: column}}
		return s.yielding(rows, &physical.HashJoin{Strategy: physical.Broadcast, Kind: kind, On: on, Build: logical.BuildRight, Schema: s.schema})
	}
	kept := s.est.Rows / uint64(ranges) * uint64(min(fractions, ranges))
	inside = q.counted(filter(inside, logical.SemiJoin, value+1, kept), value, kept/uint64(len(inside.producers)))
	outside = filter(outside, logical.AntiJoin, value, counts.est.Rows).onlyColumns(append(ordinals(value), value+2, value+1))
	for i, b := range inside.producers {
		b.fuse(outside.producers[i])
	}
	return inside.yielding(kept+counts.est.Rows, &physical.UnionAll{Inputs: 2, Schema: outside.schema})
}

// fractions estimates how many quantiles each group has.
func (q quantilePlan) fractions() (n int) {
	for _, c := range q.node.Calls {
		n++
		for _, arg := range c.Args {
			if list, ok := logical.ConstantColumn(q.node.Input, arg).(*logical.Literal); ok {
				packed, _ := list.Value.([]byte)
				n += len(packed) / arrow.Float64SizeBytes
			}
		}
	}
	return n
}

// counted makes each fragment count its values by the groups and one more key, in about so many rows. A key may repeat.
func (q quantilePlan) counted(s *stage, key int, rows uint64, more ...logical.AggCall) *stage {
	keys := append(slices.Clone(q.groups), key)
	calls := append([]logical.AggCall{{Func: logical.Count, Arg: len(q.groups), DataType: catalog.BigInt, Name: "weight"}}, more...)
	op := &physical.PartialAggregate{GroupBy: keys, Calls: calls, Schema: logical.PartialSchema(s.schema, keys, calls)}
	return s.yielding(rows*uint64(len(s.producers)), op)
}

// wantedRanges gathers the weights of the ranges on one worker, and returns the ranges that decide a result.
func (q quantilePlan) wantedRanges(counts *stage) *stage {
	project, calls := q.weightedCalls(counts.schema)
	list := arrow.ListOf(catalog.Integer)
	var all logical.Expr
	for i, c := range q.node.Calls {
		calls[i].Func, calls[i].DataType = logical.AggFunc(aggregate.Get(c.Func).Selection.Ranges), list
		var next logical.Expr = &logical.Column{Index: len(q.groups) + i, Name: c.Name, DataType: list, Null: true}
		if all != nil {
			next = &logical.Call{Func: "array_cat", Args: []logical.Expr{all, next}, DataType: list, Null: true}
		}
		all = next
	}
	lists := arrow.NewSchema(logical.AggregateFields(project.Schema.Fields(), q.groups, calls), nil)
	wanted := arrow.NewSchema([]arrow.Field{{Name: "wanted", Type: list, Nullable: true}}, nil)
	return q.graph.relay(counts).yielding(uint64(2*q.fractions()),
		project,
		&physical.CompleteAggregate{GroupBy: q.groups, Calls: calls, Schema: lists},
		&physical.ProjectOp{Exprs: []logical.Expr{all}, Schema: wanted},
		unnestOp(&logical.Unnest{Lists: 1}, wanted))
}

// weightedCalls returns the aggregate's calls over the groups, a value and a weight, and the projection that appends their fractions.
func (q quantilePlan) weightedCalls(in *arrow.Schema) (*physical.ProjectOp, []logical.AggCall) {
	exprs, fields, value := columnsOf(in), in.Fields(), len(q.groups)
	calls := slices.Clone(q.node.Calls)
	for i := range calls {
		c := &calls[i]
		var args []int
		for _, arg := range c.Args {
			args, exprs = append(args, len(exprs)), append(exprs, logical.ConstantColumn(q.node.Input, arg))
			fields = append(fields, q.node.Input.Schema().Field(arg))
		}
		c.Func, c.Arg, c.Args = logical.AggFunc(aggregate.Get(c.Func).Selection.Weighted), value, append(args, value+1)
		c.OrderBy = []logical.SortKey{{Column: value, Descending: c.OrderBy[0].Descending}}
	}
	return &physical.ProjectOp{Exprs: exprs, Schema: arrow.NewSchema(fields, nil)}, calls
}

package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner/internal/cost"
	"skein/planner/internal/physical"
)

// Explained is a plan as EXPLAIN shows it, with the fragments that run the same operators grouped into a stage. Its
// fields are those of EXPLAIN's JSON form.
type Explained struct {
	MetadataVersion uint64            `json:"metadata_version"`
	FragmentCount   int               `json:"fragments"`
	ExchangeCount   int               `json:"exchanges"`
	Stages          []*ExplainedStage `json:"stages"` // the root first, each before what it reads
}

// ExplainedStage is fragments that run the same operators.
type ExplainedStage struct {
	ID            int                   `json:"stage"` // from 1
	Place         string                `json:"place"` // gateway, tablets, workers or the new table
	Fragments     []physical.FragmentID `json:"fragments"`
	Tablets       []catalog.TabletID    `json:"tablets,omitempty"` // parallel to Fragments, then their further tablets
	Workers       []string              `json:"workers,omitempty"` // parallel to Fragments and to Tablets
	EstimatedRows *uint64               `json:"estimated_rows,omitempty"`
	EstimatedSize *uint64               `json:"estimated_bytes,omitempty"`
	MaxSpill      uint64                `json:"spill_limit_bytes"` // of each fragment, for each of its tablets
	Sends         []*ExplainedExchange  `json:"sends,omitempty"`
	Root          *ExplainedOperator    `json:"plan"`
	Actual        *ActualStage          `json:"actual,omitempty"`
}

// ExplainedExchange is the edges from one stage to an input of another.
type ExplainedExchange struct {
	To   int                   `json:"to_stage"`
	Kind physical.ExchangeKind `json:"kind"`
	Keys []string              `json:"keys,omitempty"`
	// ByTablet says that rows are routed by the partitioning of a table.
	ByTablet bool `json:"by_tablet,omitempty"`
	// ByRange says that rows are routed by the key ranges in which a table is stored.
	ByRange bool     `json:"by_range,omitempty"`
	Columns []string `json:"columns"`
	Edges   int      `json:"edges"`
	// SpreadsNulls says that rows without a key go anywhere.
	SpreadsNulls bool `json:"spreads_nulls,omitempty"`
	// Spread are keys whose rows go to any one consumer, and Copied keys whose rows go to all.
	Spread []string `json:"spread,omitempty"`
	Copied []string `json:"copied,omitempty"`
	// AwaitsKeys says that the stage waits for the dynamic filter of a join in the consumer.
	AwaitsKeys bool `json:"awaits_keys,omitempty"`
}

// ExplainedOperator is an operator of a stage with those it reads.
type ExplainedOperator struct {
	Name          string               `json:"operator"`
	Detail        string               `json:"detail,omitempty"`
	From          int                  `json:"from_stage,omitempty"`     // of an Exchange
	EstimatedRows *uint64              `json:"estimated_rows,omitempty"` // of all fragments
	Files         *ExplainedFiles      `json:"file_scan,omitempty"`
	Actual        *ActualOperator      `json:"actual,omitempty"`
	Inputs        []*ExplainedOperator `json:"inputs,omitempty"`

	at []int // positions in the fragments' programs
}

// ExplainOptions choose what an explanation has.
type ExplainOptions struct {
	Costs bool // estimates
	// Worker names the place of a fragment that does not run in the gateway; nil
	// leaves it out.
	Worker func(physical.FragmentID) string
	// Measured adds run-time statistics. A fragment without an entry did not run. Timing says whether times were
	// measured, and Verbose lists each fragment.
	Measured        map[physical.FragmentID]*physical.FragmentStats
	Timing, Verbose bool
	// Buffers says that the scans have counted their I/O.
	Buffers bool
}

// ExplainStages arranges a valid plan by stages.
func ExplainStages(p *physical.Plan, o ExplainOptions) *Explained {
	e := &explainer{plan: p, options: o, byKey: map[string]*ExplainedStage{}, of: map[physical.FragmentID]*ExplainedStage{}}
	for _, f := range p.Fragments {
		e.stage(f.ID)
	}
	out := &Explained{MetadataVersion: p.MetadataVersion, FragmentCount: len(p.Fragments), ExchangeCount: len(p.Exchanges)}
	e.number(out)
	for _, s := range out.Stages {
		e.describe(s)
	}
	return out
}

type explainer struct {
	plan    *physical.Plan
	options ExplainOptions
	byKey   map[string]*ExplainedStage
	of      map[physical.FragmentID]*ExplainedStage
	order   []*ExplainedStage
}

// stage returns the stage of a fragment. Fragments share a stage if they run the same program and feed the same inputs.
func (e *explainer) stage(id physical.FragmentID) *ExplainedStage {
	if s, ok := e.of[id]; ok {
		return s
	}
	f := e.plan.Fragments[id]
	var to []string
	for _, x := range e.plan.ExchangesFrom(id) {
		s := fmt.Sprintf("%p/%d/%s", e.stage(x.Consumer), e.inputOf(x), x.Kind)
		if !slices.Contains(to, s) {
			to = append(to, s)
		}
	}
	key := fmt.Sprintf("%t|%s|%s", f.Assignment == physical.Coordinator, strings.Join(to, ","), e.program(f))
	s, ok := e.byKey[key]
	if !ok {
		s = &ExplainedStage{}
		e.byKey[key] = s
		e.order = append(e.order, s)
	}
	s.Fragments = append(s.Fragments, id)
	e.of[id] = s
	return s
}

// inputOf is the input of its consumer that an exchange belongs to.
func (e *explainer) inputOf(x *physical.Exchange) int {
	for _, op := range e.plan.Fragments[x.Consumer].Operators {
		if s, ok := op.(*physical.ExchangeSource); ok && s.Exchange == x.ID {
			return s.Input
		}
	}
	return -1
}

// program prints a fragment's operators without what differs between fragments
// of a stage.
func (e *explainer) program(f *physical.Fragment) string {
	var b strings.Builder
	_, _ = physical.WalkOperators(f.Operators, func(op physical.Operator, stack []*arrow.Schema) {
		switch op := op.(type) {
		case *physical.ExchangeSource:
			fmt.Fprintf(&b, "source %d\n", op.Input)
		case *physical.ExchangeSink:
			b.WriteString("sink\n")
		case *physical.FileScan: // two scans may differ in their options only
			fmt.Fprintf(&b, "files %p\n", op.Summary)
		default:
			name, detail := e.operator(op, stack)
			fmt.Fprintf(&b, "%s %s\n", name, detail)
		}
	})
	return b.String()
}

// operator splits an operator's line into its name and the rest.
func (e *explainer) operator(op physical.Operator, stack []*arrow.Schema) (name, detail string) {
	if scan, ok := op.(*physical.TabletScan); ok {
		if scan.Table.System {
			return "SystemScan", scanTarget(scan.Table, scan.Projection, scan.Filter)
		}
		return "TabletScan", scanTarget(scan.Table, scan.Projection, scan.Filter) + keyRangesText(scan)
	}
	if scan, ok := op.(*physical.FileScan); ok {
		return "FileScan", fileScanTarget(scan)
	}
	if key := physical.PartitionKey(op); key != nil { // The partition differs between the fragments of a stage.
		return "Filter", "own partition of " + stack[len(stack)-1].Field(key.Index).Name
	}
	name, detail, _ = strings.Cut(operatorLine(e.plan, op, stack), " ")
	return name, detail
}

// number orders the stages from the root down and names them.
func (e *explainer) number(out *Explained) {
	done := map[*ExplainedStage]bool{}
	var visit func(s *ExplainedStage)
	visit = func(s *ExplainedStage) {
		done[s] = true
		out.Stages = append(out.Stages, s)
		s.ID = len(out.Stages)
		for _, op := range e.plan.Fragments[s.Fragments[0]].Operators {
			source, ok := op.(*physical.ExchangeSource)
			if !ok {
				continue
			}
			if from := e.of[e.plan.Exchanges[source.Exchange].Producer]; !done[from] {
				visit(from)
			}
		}
	}
	if root := e.plan.Root(); root != nil {
		visit(e.of[root.ID])
	}
	for _, s := range e.order {
		if !done[s] {
			visit(s)
		}
	}
}

// newTableText is the place of fragments that run on physical.NewTablet.
const newTableText = "the new table"

// workersText is the place of fragments that run on worker slots.
const workersText = "workers"

func isSlot(id catalog.TabletID) bool {
	_, ok := physical.Assignment{Tablet: id}.Slot()
	return ok
}

// ownTablets returns the tablets of the scan or write that a fragment is placed by.
func ownTablets(f *physical.Fragment) []catalog.TabletID {
	for _, op := range f.Operators {
		switch op := op.(type) {
		case *physical.TabletScan:
			if op.Tablet == f.Assignment.Tablet {
				return op.Tablets()
			}
		case *physical.TabletWrite:
			if op.Group != nil {
				return op.Group.Tablets
			}
		}
	}
	return []catalog.TabletID{f.Assignment.Tablet}
}

// describe fills in a stage whose fragments are known.
func (e *explainer) describe(s *ExplainedStage) {
	slices.Sort(s.Fragments)
	first := e.plan.Fragments[s.Fragments[0]]
	s.Place, s.MaxSpill = "gateway", first.MaxSpill
	var rows, bytes uint64
	var moreTablets []catalog.TabletID
	var moreWorkers []string
	for _, id := range s.Fragments {
		f := e.plan.Fragments[id]
		rows, bytes = cost.SaturatingAdd(rows, f.EstimatedRows), cost.SaturatingAdd(bytes, f.EstimatedBytes)
		if f.Assignment == physical.Coordinator {
			continue
		}
		if f.Assignment.Tablet == physical.NewTablet {
			s.Place = newTableText
			continue
		}
		s.Place = "tablets"
		own := ownTablets(f)
		s.Tablets, moreTablets = append(s.Tablets, own[0]), append(moreTablets, own[1:]...)
		if e.options.Worker != nil {
			worker := e.options.Worker(id)
			s.Workers, moreWorkers = append(s.Workers, worker), append(moreWorkers, slices.Repeat([]string{worker}, len(own)-1)...)
		}
	}
	if slices.ContainsFunc(s.Tablets, isSlot) {
		s.Place, s.Tablets = workersText, nil
	} else {
		s.Tablets, s.Workers = append(s.Tablets, moreTablets...), append(s.Workers, moreWorkers...)
	}
	if e.options.Costs {
		s.EstimatedRows, s.EstimatedSize = &rows, &bytes
	}
	s.Sends = e.sends(s)
	s.Root = e.tree(first, s)
	if e.options.Measured != nil {
		e.measure(s)
	}
}

// sends merges the exchanges from a stage by where they go.
func (e *explainer) sends(s *ExplainedStage) []*ExplainedExchange {
	type end struct{ stage, input int }
	found := map[end]*ExplainedExchange{}
	var ends []end
	for _, id := range s.Fragments {
		for _, x := range e.plan.ExchangesFrom(id) {
			to := end{e.of[x.Consumer].ID, e.inputOf(x)}
			if found[to] == nil {
				out := explainedExchange(x)
				out.To = to.stage
				for i := range x.Schema.NumFields() {
					out.Columns = append(out.Columns, columnName(x.Schema.Fields(), i))
				}
				found[to], ends = out, append(ends, to)
			}
			found[to].Edges++
		}
	}
	slices.SortFunc(ends, func(a, b end) int {
		return cmp.Or(cmp.Compare(a.stage, b.stage), cmp.Compare(a.input, b.input))
	})
	out := make([]*ExplainedExchange, len(ends))
	for i, to := range ends {
		out[i] = found[to]
	}
	return out
}

// tree makes the operator tree of a stage from the program of one fragment.
func (e *explainer) tree(f *physical.Fragment, s *ExplainedStage) *ExplainedOperator {
	var stack []*ExplainedOperator
	next := 0 // position in the program
	_, _ = physical.WalkOperators(f.Operators, func(op physical.Operator, schemas []*arrow.Schema) {
		at := next
		next++
		pops := 1
		switch op := op.(type) {
		case *physical.ExchangeSink:
			return
		case *physical.ExchangeSource:
			if n := len(stack); n > 0 && physical.ContinuesInput(f.Operators, at) {
				stack[n-1].at = append(stack[n-1].at, at)
				return
			}
			stack = append(stack, e.source(op, at))
			return
		case *physical.TabletScan, *physical.FileScan, *physical.ValuesSource:
			pops = 0
		case *physical.HashJoin, *physical.RangeNumber, *physical.RangeWindow:
			pops = 2
		case *physical.UnionAll:
			pops = op.Inputs
		}
		node := &ExplainedOperator{at: []int{at}}
		node.Name, node.Detail = e.operator(op, schemas)
		if scan, ok := op.(*physical.FileScan); ok {
			node.Files = explainedFiles(scan.Summary)
		}
		if pops > len(stack) {
			return // WalkOperators refuses it
		}
		node.Inputs = slices.Clone(stack[len(stack)-pops:])
		stack = append(stack[:len(stack)-pops], node)
	})
	if len(stack) == 0 {
		return &ExplainedOperator{Name: "nothing"}
	}
	root := stack[len(stack)-1]
	if e.options.Costs {
		e.estimate(root, s)
	}
	return root
}

func (e *explainer) source(op *physical.ExchangeSource, at int) *ExplainedOperator {
	x := e.plan.Exchanges[op.Exchange]
	node := &ExplainedOperator{Name: "Exchange", From: e.of[x.Producer].ID, at: []int{at}}
	node.Detail = explainedExchange(x).text() + " [" + fieldNames(op.Schema.Fields()) + "]"
	return node
}

func keyNames(x *physical.Exchange) []string {
	var keys []string
	for _, k := range x.Keys {
		keys = append(keys, columnName(x.Schema.Fields(), k))
	}
	return keys
}

func explainedExchange(x *physical.Exchange) *ExplainedExchange {
	return &ExplainedExchange{
		Kind: x.Kind, Keys: keyNames(x), ByTablet: x.Buckets > 0 || x.ToWriter, ByRange: x.Ranges != nil, SpreadsNulls: x.SpreadsNulls, AwaitsKeys: x.AwaitsKeys,
		Spread: literalNames(x.Spread), Copied: literalNames(x.Copied),
	}
}

// text says how rows cross the exchange.
func (x *ExplainedExchange) text() string {
	text := string(x.Kind)
	if len(x.Keys) > 0 {
		text += "(" + strings.Join(x.Keys, ", ") + ")"
	}
	if x.ByTablet {
		text += " by tablet"
	}
	if x.ByRange {
		text += " by range"
	}
	if x.SpreadsNulls {
		text += spreadingText
	}
	text += frequentText(x.Spread, x.Copied)
	if x.AwaitsKeys {
		text += awaitingText
	}
	return text
}

// estimate adds up what the fragments of a stage are expected to put out.
func (e *explainer) estimate(op *ExplainedOperator, s *ExplainedStage) {
	var rows uint64
	for _, id := range s.Fragments {
		known := e.plan.Fragments[id].OperatorRows
		for _, at := range op.at {
			if at < len(known) {
				rows = cost.SaturatingAdd(rows, known[at])
			}
		}
	}
	op.EstimatedRows = &rows
	for _, in := range op.Inputs {
		e.estimate(in, s)
	}
}

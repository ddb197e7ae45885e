package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/aggregate"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// ExplainLite prints a tree, one node a line, inputs indented below. The text
// is stable: it holds no ids that change between runs.
func ExplainLite(root logical.Node) string {
	var b strings.Builder
	explainNode(&b, root, 0)
	return b.String()
}

func explainNode(b *strings.Builder, n logical.Node, depth int) {
	b.WriteString(strings.Repeat("  ", depth))
	b.WriteString(nodeLine(n))
	b.WriteByte('\n')
	for _, in := range n.Inputs() {
		explainNode(b, in, depth+1)
	}
}

func nodeLine(n logical.Node) string {
	switch n := n.(type) {
	case *logical.Scan:
		if n.Files != nil {
			return "Scan " + readTarget(n.Files.Source, logical.OutputFields(n), n.Filter)
		}
		s := "Scan " + scanTarget(n.Table, n.Projection, n.Filter)
		if n.Alias != "" && n.Alias != n.Table.Name {
			s = "Scan " + catalog.QuoteIdent(n.Alias) + " = " + s[len("Scan "):]
		}
		return s
	case *logical.Filter:
		return "Filter " + n.Predicate.String()
	case *logical.Project:
		return "Project " + projection(n.Exprs, n.Names)
	case *logical.Aggregate:
		return "Aggregate " + aggregation(logical.OutputFields(n.Input), n.GroupBy, n.Calls)
	case *logical.Join:
		return fmt.Sprintf("Join %s%s", n.Kind, joinCondition(logical.OutputFields(n.Left), logical.OutputFields(n.Right), n.On, n.Residual))
	case *logical.NearestJoin:
		return fmt.Sprintf("NearestJoin %s%s", n.Kind, joinCondition(logical.OutputFields(n.Left), logical.OutputFields(n.Right), n.On, n.Residual))
	case *logical.Barrier:
		return "Barrier"
	case *logical.Union:
		return fmt.Sprintf("Union of %d", len(n.Branches))
	case *logical.Unnest:
		return unnestText(logical.OutputFields(n.Input), n.Lists, n.Outer)
	case *logical.Window:
		return "Window " + windowText(logical.OutputFields(n.Input), n.PartitionBy, n.OrderBy, n.Calls)
	case *logical.Sort:
		return "Sort " + sortOrder(logical.OutputFields(n.Input), n.Keys) + limitSuffix(n.Limit)
	case *logical.Limit:
		return limitText(n.Limit, n.Offset)
	case *logical.Values:
		return fmt.Sprintf("Values [%s] %d rows", fieldNames(n.Fields.Fields()), len(n.Rows))
	case *logical.With:
		return fmt.Sprintf("With %s", commonNames(n.Commons))
	case *logical.CommonScan:
		return fmt.Sprintf("CommonScan %s [%s]", commonName(n.ID, n.Name), fieldNames(logical.OutputFields(n)))
	case *logical.Recursive:
		if n.Distinct {
			return fmt.Sprintf("Recursive %s distinct", commonName(n.ID, n.Name))
		}
		return fmt.Sprintf("Recursive %s", commonName(n.ID, n.Name))
	case *logical.WorkingScan:
		return fmt.Sprintf("WorkingScan %s [%s]", commonName(n.ID, n.Name), fieldNames(n.Fields.Fields()))
	}
	return fmt.Sprintf("%T", n)
}

// commonName names a common table: its own name, or a number if it has none.
func commonName(id logical.CommonID, name string) string {
	if name == "" {
		return fmt.Sprintf("#%d", id)
	}
	return catalog.QuoteIdent(name)
}

// commonNames lists common tables in the order in which their plans follow.
func commonNames(commons []*logical.Common) string {
	list := make([]string, len(commons))
	for i, c := range commons {
		list[i] = commonName(c.ID, c.Name)
	}
	return strings.Join(list, ", ")
}

// Explain prints a plan fragment by fragment: where it runs, what it is
// expected to yield, its operators, and where its output goes.
func Explain(p *physical.Plan) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Plan: %d fragments, %d exchanges, metadata version %d\n", len(p.Fragments), len(p.Exchanges), p.MetadataVersion)
	for _, f := range p.Fragments {
		explainFragment(p, &b, f)
	}
	return b.String()
}

func explainFragment(p *physical.Plan, b *strings.Builder, f *physical.Fragment) {
	where := "coordinator"
	if f.Assignment != physical.Coordinator {
		where = fmt.Sprintf("tablet %d", f.Assignment.Tablet)
	}
	if f.Assignment.Node != 0 && slices.ContainsFunc(f.Operators, readsRanges) {
		where = fmt.Sprintf("node %d", f.Assignment.Node)
	}
	if _, ok := f.Assignment.Slot(); ok {
		where = "a worker"
	}
	if f.Assignment.Tablet == physical.NewTablet {
		where = newTableText
	}
	fmt.Fprintf(b, "Fragment %d on %s: %d rows, %d bytes, spill up to %s\n",
		f.ID, where, f.EstimatedRows, f.EstimatedBytes, spillLimit(f.MaxSpill))
	// A malformed program is printed up to its defect, which ValidatePlan reports.
	_, _ = physical.WalkOperators(f.Operators, func(op physical.Operator, stack []*arrow.Schema) {
		fmt.Fprintf(b, "  %s\n", operatorLine(p, op, stack))
	})
}

func readsRanges(op physical.Operator) bool {
	scan, ok := op.(*physical.TabletScan)
	return ok && len(scan.Ranges) > 0
}

// keyRangesText names the column by whose ranges a scan is restricted. It omits the bounds, which are stored values.
func keyRangesText(op *physical.TabletScan) string {
	if op.Keys == nil {
		return ""
	}
	return " in ranges of " + op.Table.Columns[op.Keys.Column].Name
}

// scanRanges names the tablets of a scan, with the row ids of those that it reads in part.
func scanRanges(op *physical.TabletScan) string {
	var list []string
	for _, r := range op.Reads() {
		switch text := fmt.Sprint(r.Tablet); {
		case r.EndRow > 0:
			list = append(list, fmt.Sprintf("%s[%d:%d]", text, r.FirstRow, r.EndRow))
		case r.FirstRow > 0:
			list = append(list, fmt.Sprintf("%s[%d:]", text, r.FirstRow))
		default:
			list = append(list, text)
		}
	}
	return plural("tablet", len(list)) + " " + strings.Join(list, " ")
}

func operatorLine(p *physical.Plan, op physical.Operator, stack []*arrow.Schema) string {
	top := func(depth int) []arrow.Field {
		if len(stack) < depth {
			return nil
		}
		return stack[len(stack)-depth].Fields()
	}
	switch op := op.(type) {
	case *physical.TabletScan:
		return fmt.Sprintf("TabletScan of %s, %s", scanRanges(op), scanTarget(op.Table, op.Projection, op.Filter)) + keyRangesText(op)
	case *physical.FileScan:
		return fileScanLine(op)
	case *physical.ValuesSource:
		return fmt.Sprintf("Values [%s] %d rows", fieldNames(op.Schema.Fields()), len(op.Rows))
	case *physical.ExchangeSource:
		return fmt.Sprintf("ExchangeSource input %d%s", op.Input, edgeText(p, op.Exchange, false))
	case *physical.ExchangeSink:
		return "ExchangeSink" + edgeText(p, op.Exchange, true)
	case *physical.FilterOp:
		return "Filter " + op.Predicate.String()
	case *physical.ProjectOp:
		return "Project " + projection(op.Exprs, names(op.Schema.Fields()))
	case *physical.PartialAggregate:
		text := "PartialAggregate " + aggregation(top(1), op.GroupBy, op.Calls)
		if op.DenseCount > 0 {
			text += fmt.Sprintf(" in an array of %d keys", op.DenseCount)
		}
		return text
	case *physical.FinalAggregate:
		return "FinalAggregate [" + fieldNames(op.Schema.Fields()) + "]"
	case *physical.CompleteAggregate:
		return "CompleteAggregate " + aggregation(top(1), op.GroupBy, op.Calls)
	case *physical.UnnestOp:
		return unnestText(top(1), op.Lists, op.Outer)
	case *physical.WindowOp:
		return "Window " + windowText(top(1), op.PartitionBy, op.OrderBy, op.Calls)
	case *physical.KeySample:
		return "KeySample " + sortOrder(top(1), op.Keys)
	case *physical.RangeNumber:
		return fmt.Sprintf("RangeNumber %s, up to %d ranges", sortOrder(top(2), op.Keys), op.Ranges)
	case *physical.RangeSummary:
		return fmt.Sprintf("RangeSummary with %d at each end", op.Edge)
	case *physical.RangeWindow:
		return "RangeWindow " + windowText(top(2), nil, op.Window.OrderBy, op.Window.Calls)
	case *physical.UnionAll:
		return fmt.Sprintf("UnionAll of %d", op.Inputs)
	case *physical.HashJoin:
		return joinText(op, top(2), top(1))
	case *physical.MergeSort:
		return "MergeSort " + sortOrder(top(1), op.Keys) + limitSuffix(op.Limit)
	case *physical.TopK:
		text := fmt.Sprintf("TopK %d by %s", op.K, sortOrder(top(1), physical.TopKOrder(op)))
		if op.First > 0 && op.First < op.K {
			text += fmt.Sprintf(", %d at first", op.First)
		}
		return text
	case *physical.TabletWrite:
		return "TabletWrite " + op.Table.Name
	case *physical.FileWrite:
		return "FileWrite " + op.URL
	case *physical.LimitOp:
		return limitText(op.Limit, op.Offset)
	case *physical.StoredSource:
		if op.Index == 0 {
			return "StoredSource last round"
		}
		return fmt.Sprintf("StoredSource input %d", op.Index)
	case *physical.RecursiveOp:
		return recursionText(p, op)
	}
	return fmt.Sprintf("%T", op)
}

// recursionText prints a recursion and, indented below, the operators of a
// round.
func recursionText(p *physical.Plan, op *physical.RecursiveOp) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Recursive %s of %d inputs", catalog.QuoteIdent(op.Name), op.Inputs)
	if op.Distinct {
		b.WriteString(" distinct")
	}
	_, _ = physical.WalkOperators(op.Step, func(step physical.Operator, stack []*arrow.Schema) {
		fmt.Fprintf(&b, "\n    %s", operatorLine(p, step, stack))
	})
	return b.String()
}

// spreadingText marks an exchange that spreads rows with NULL keys.
const spreadingText = " nulls anywhere"

// frequentText says where rows with the frequent keys of an exchange go.
func frequentText(spread, copied []string) string {
	text := ""
	if len(spread) > 0 {
		text += " " + strings.Join(spread, ", ") + " anywhere"
	}
	if len(copied) > 0 {
		text += " " + strings.Join(copied, ", ") + " everywhere"
	}
	return text
}

func literalNames(list []*logical.Literal) []string {
	var names []string
	for _, l := range list {
		names = append(names, l.String())
	}
	return names
}

// awaitingText marks an exchange whose producers wait for a dynamic filter.
const awaitingText = " awaiting keys"

// edgeText prints an exchange as seen from one of its ends.
func edgeText(p *physical.Plan, id physical.ExchangeID, fromProducer bool) string {
	if int(id) >= len(p.Exchanges) {
		return fmt.Sprintf(" #%d", id)
	}
	x := p.Exchanges[id]
	s := fmt.Sprintf(" #%d %s", id, x.Kind)
	if x.Kind == physical.HashRepartitionExchange {
		keys := make([]string, len(x.Keys))
		for i, k := range x.Keys {
			keys[i] = columnName(x.Schema.Fields(), k)
		}
		s += fmt.Sprintf("(%s) part %d/%d", strings.Join(keys, ", "), x.Partition, x.Partitions)
		if x.Buckets > 0 {
			s += fmt.Sprintf(" by tablet, buckets %d-%d of %d", x.BucketLow, x.BucketHigh-1, x.Buckets)
		}
	}
	if x.SpreadsNulls {
		s += spreadingText
	}
	s += frequentText(literalNames(x.Spread), literalNames(x.Copied))
	if x.AwaitsKeys {
		s += awaitingText
	}
	if fromProducer {
		return s + fmt.Sprintf(" -> fragment %d", x.Consumer)
	}
	return s + fmt.Sprintf(" <- fragment %d", x.Producer)
}

func scanTarget(t *catalog.Table, columns []int, filter logical.Expr) string {
	name := catalog.QuoteIdent(t.Name)
	if t.ChangesAfter != 0 {
		name += " CHANGES AFTER '" + t.At(t.ChangesAfter).AsOfText() + "' UP TO '" + t.AsOfText() + "'"
	} else if t.AsOf != 0 {
		name += " AS OF SYSTEM TIME '" + t.AsOfText() + "'"
	}
	return readTarget(name, logical.ScanFields(t, columns), filter)
}

func projection(exprs []logical.Expr, as []string) string {
	parts := make([]string, len(exprs))
	for i, e := range exprs {
		parts[i] = e.String()
		if name := catalog.QuoteIdent(as[i]); name != parts[i] {
			parts[i] += " as " + name
		}
	}
	return "[" + strings.Join(parts, ", ") + "]"
}

func aggregation(in []arrow.Field, groupBy []int, calls []logical.AggCall) string {
	parts := make([]string, len(calls))
	for i, c := range calls {
		parts[i] = callText(in, &c)
	}
	s := "[" + strings.Join(parts, ", ") + "]"
	if len(groupBy) == 0 {
		return s
	}
	groups := make([]string, len(groupBy))
	for i, g := range groupBy {
		groups[i] = columnName(in, g)
	}
	return s + " by " + strings.Join(groups, ", ")
}

func callText(in []arrow.Field, c *logical.AggCall) string {
	arg := ""
	if c.Arg >= 0 {
		arg = columnName(in, c.Arg)
	} else if aggregate.Get(c.Func).Star {
		arg = "*"
	}
	if c.Distinct {
		arg = "distinct " + arg
	}
	for _, a := range c.Args {
		arg += ", " + columnName(in, a)
	}
	if len(c.OrderBy) > 0 {
		arg += " order by " + sortOrder(in, c.OrderBy)
	}
	return fmt.Sprintf("%s(%s)", c.Func, arg)
}

func windowText(in []arrow.Field, partitionBy []int, orderBy []logical.SortKey, calls []logical.WindowCall) string {
	parts := make([]string, len(calls))
	for i := range calls {
		c := &calls[i]
		call := logical.AggCall{Func: logical.AggFunc(c.Func), Arg: -1, Distinct: c.Distinct, OrderBy: c.OrderBy}
		if len(c.Args) > 0 {
			call.Arg, call.Args = c.Args[0], c.Args[1:]
		}
		parts[i] = callText(in, &call)
		if c.IgnoreNulls {
			parts[i] += " ignore nulls"
		}
		parts[i] += frameText(c.Frame)
	}
	s := "[" + strings.Join(parts, ", ") + "]"
	if len(partitionBy) > 0 {
		columns := make([]string, len(partitionBy))
		for i, c := range partitionBy {
			columns[i] = columnName(in, c)
		}
		s += " partition by " + strings.Join(columns, ", ")
	}
	if len(orderBy) > 0 {
		s += " order by " + sortOrder(in, orderBy)
	}
	return s
}

// frameText prints a frame unless it is the default one.
func frameText(f logical.Frame) string {
	if f.Mode == "" || f == logical.DefaultFrame() {
		return ""
	}
	s := fmt.Sprintf(" %s between %s and %s", f.Mode, boundText(f.Start), boundText(f.End))
	if f.Zone != "" {
		s += " in zone " + f.Zone
	}
	if f.Exclude != logical.ExcludeNothing {
		s += " exclude " + string(f.Exclude)
	}
	return s
}

func boundText(b logical.FrameBound) string {
	if b.Offset == nil {
		return string(b.Kind)
	}
	return b.Offset.String() + " " + string(b.Kind)
}

// joinText prints a join. For a join with a range it names what the build side is indexed by.
func joinText(op *physical.HashJoin, left, right []arrow.Field) string {
	text := fmt.Sprintf("%s %s build %s%s", op.Strategy, op.Kind, op.Build, joinCondition(left, right, op.On, op.Residual))
	if op.Nearest != nil {
		return "NearestJoin " + text + ", first by " + sortOrder(right, op.Nearest)
	}
	ranges := physical.RangesOf(op, len(left), len(right))
	for _, r := range ranges {
		var operands []string
		for _, b := range r.Bounds {
			if operand := b.Build.String(); !slices.Contains(operands, operand) {
				operands = append(operands, operand)
			}
		}
		text += ", range index (" + strings.Join(operands, ", ") + ")"
	}
	if len(op.On) > 0 || len(ranges) == 0 {
		return "HashJoin " + text
	}
	return "RangeJoin " + text
}

func joinCondition(left, right []arrow.Field, on []logical.JoinKey, residual logical.Expr) string {
	var parts []string
	for _, k := range on {
		op := " = "
		if k.NullSafe {
			op = " is not distinct from "
		}
		parts = append(parts, columnName(left, k.Left)+op+columnName(right, k.Right))
	}
	if residual != nil {
		parts = append(parts, logical.ConjunctString(residual))
	}
	if len(parts) == 0 {
		return ""
	}
	return " on " + strings.Join(parts, " and ")
}

func sortOrder(in []arrow.Field, keys []logical.SortKey) string {
	parts := make([]string, len(keys))
	for i, k := range keys {
		parts[i] = columnName(in, k.Column)
		if k.Descending {
			parts[i] += " desc"
		}
		switch {
		case k.NullsFirst == k.Descending: // the default of the direction
		case k.NullsFirst:
			parts[i] += " nulls first"
		default:
			parts[i] += " nulls last"
		}
	}
	return strings.Join(parts, ", ")
}

func limitSuffix(limit int64) string {
	if limit < 0 {
		return ""
	}
	return fmt.Sprintf(" limit %d", limit)
}

func limitText(limit, offset int64) string {
	s := "Limit all"
	if limit >= 0 {
		s = fmt.Sprintf("Limit %d", limit)
	}
	if offset > 0 {
		s += fmt.Sprintf(" offset %d", offset)
	}
	return s
}

func columnName(fields []arrow.Field, i int) string {
	if i < 0 || i >= len(fields) || fields[i].Name == "" {
		return fmt.Sprintf("#%d", i)
	}
	return catalog.QuoteIdent(fields[i].Name)
}

func names(fields []arrow.Field) []string {
	out := make([]string, len(fields))
	for i, f := range fields {
		out[i] = f.Name
	}
	return out
}

func fieldNames(fields []arrow.Field) string {
	out := make([]string, len(fields))
	for i := range fields {
		out[i] = columnName(fields, i)
	}
	return strings.Join(out, ", ")
}

func spillLimit(bytes uint64) string {
	if bytes == 0 {
		return "the node's limit"
	}
	return fmt.Sprintf("%d bytes", bytes)
}

func unnestText(in []arrow.Field, lists int, outer bool) string {
	text := "Unnest [" + fieldNames(in[max(len(in)-lists, 0):]) + "]"
	if outer {
		text += " outer"
	}
	return text
}

// Package lookup recognizes the queries that read one row by its primary key, and computes their results from that row.
// Such a query needs no fragment on a worker. The coordinator fetches the row with one request.
package lookup

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
)

// Plan is a lookup for one set of parameter values.
type Plan struct {
	Table *catalog.Table
	// Key is the encoded primary key.
	Key []byte

	root  planner.Node
	scan  *planner.Scan
	bind  planner.Binder
	exact bool // the scan's filter tests nothing but the key
}

// Match returns the lookup that a tree amounts to, or nil. That is a scan whose filter equates each column of the primary
// key with a constant, below any projections, filters and limits. bind is nil if the tree has no parameters.
func Match(root planner.Node, bind planner.Binder) *Plan {
	scan := scanOf(root)
	if scan == nil || scan.Filter == nil || scan.Files != nil {
		return nil
	}
	t := scan.Table
	if len(t.PrimaryKey) == 0 || t.System || t.Draft || t.AsOf != 0 || t.ChangesAfter != 0 || planner.NeedsSession(scan) {
		return nil
	}
	conditions := planner.Conjuncts(scan.Filter)
	p := &Plan{Table: t, root: root, scan: scan, bind: bind, exact: len(conditions) == len(t.PrimaryKey)}
	for _, column := range t.PrimaryKey {
		if !slices.ContainsFunc(conditions, func(e planner.Expr) bool { return p.extendKey(column, e) }) {
			return nil
		}
	}
	return p
}

func scanOf(n planner.Node) *planner.Scan {
	switch n := n.(type) {
	case *planner.Scan:
		return n
	case *planner.Project:
		return scanOf(n.Input)
	case *planner.Filter:
		return scanOf(n.Input)
	case *planner.Limit:
		return scanOf(n.Input)
	}
	return nil
}

// extendKey appends the value to the key that a condition requires of a column, and reports whether it requires one.
func (p *Plan) extendKey(column int, condition planner.Expr) bool {
	call, ok := condition.(*planner.Call)
	if !ok || call.Func != "=" || len(call.Args) != 2 {
		return false
	}
	operand, constant := call.Args[0], call.Args[1]
	if !p.reads(operand, column) {
		if operand, constant = constant, operand; !p.reads(operand, column) {
			return false
		}
	}
	if p.bind != nil {
		var err error
		if constant, err = p.bind(constant); err != nil {
			return false // The general plan reports the error.
		}
	}
	value, ok := constant.(*planner.Literal)
	if !ok || value.Value == nil || !arrow.TypeEqual(value.Type(), operand.Type()) || !equalAsKeys(value.Type()) {
		return false
	}
	key, err := catalog.AppendKeyValue(p.Key, value.Type(), value.Value)
	if err == nil {
		p.Key = key
	}
	return err == nil
}

// reads reports whether an expression is a column of the table, perhaps as a wider integer. All integers have the same keys.
func (p *Plan) reads(e planner.Expr, column int) bool {
	if cast, ok := e.(*planner.Cast); ok && cast.DataType.ID() == arrow.INT64 && arrow.IsSignedInteger(cast.Arg.Type().ID()) {
		e = cast.Arg
	}
	c, ok := e.(*planner.Column)
	return ok && p.scan.Projection[c.Index] == column
}

// equalAsKeys reports whether two values of a type are equal exactly if their keys are.
func equalAsKeys(dt arrow.DataType) bool {
	switch dt.(type) {
	case *arrow.Int16Type, *arrow.Int32Type, *arrow.Int64Type, *arrow.Date32Type, *arrow.TimestampType, *arrow.StringType, *arrow.BinaryType:
		return true
	}
	return catalog.PhysicalType(dt).ID() == arrow.FIXED_SIZE_BINARY || coltype.IsNumeric(dt) || coltype.IsPacked(dt)
}

// Tablet returns the only tablet that can have the row, or 0 if the filter leaves several.
func (p *Plan) Tablet(locator planner.Locator) catalog.TabletID {
	tablets, err := planner.ScannedTablets(p.scan, p.bind, locator)
	if err != nil || len(tablets) != 1 {
		return 0
	}
	return tablets[0].ID
}

// Columns returns the ordinals of the stored columns that the query reads.
func (p *Plan) Columns() []uint32 {
	columns := make([]uint32, 0, len(p.scan.Projection))
	for _, c := range p.scan.Projection {
		if c >= 0 {
			columns = append(columns, uint32(c))
		}
	}
	return columns
}

// ByKey returns a tree for the source of an UPDATE or DELETE whose condition is exactly a primary key, and otherwise nil.
// The tree needs no optimizer, and returns the row whenever it exists.
func ByKey(source planner.Node) planner.Node {
	switch n := source.(type) {
	case *planner.Project:
		if input := ByKey(n.Input); input != nil && !wastesColdColumns(n, input) {
			return &planner.Project{Input: input, Exprs: n.Exprs, Names: n.Names}
		}
	case *planner.Filter:
		if scan, ok := n.Input.(*planner.Scan); ok && scan.Filter == nil {
			filtered := *scan
			filtered.Filter = n.Predicate
			return ByKey(&filtered)
		}
	case *planner.Scan:
		if p := Match(n, nil); p != nil && p.exact {
			return n
		}
	}
	return nil
}

// wastesColdColumns reports whether a projection drops columns that its scan may have to fetch from the bucket. The optimizer
// leaves those out, so that a DELETE by key works during an outage.
func wastesColdColumns(p *planner.Project, input planner.Node) bool {
	scan, ok := input.(*planner.Scan)
	return ok && scan.Table.ColdAfter != nil && len(p.Exprs) < len(scan.Projection)
}

package logical

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/aggregate"
)

// ValidateLite checks that a tree is well-formed: that ordinals are in range
// and typed like the columns they name, that predicates are boolean and that
// every node has what it needs. It fails with an *InvalidPlanError.
func ValidateLite(root Node) error {
	_, err := newValidator(false).node(root)
	return err
}

// Validate checks a tree as ValidateLite does and returns its output columns. params
// allows unbound parameters.
func Validate(root Node, params bool) ([]arrow.Field, error) {
	return newValidator(params).node(root)
}

// node checks a subtree and returns its output.
func (v validator) node(n Node) ([]arrow.Field, error) {
	switch n := n.(type) {
	case described:
		return n.validate(v)
	case nil:
		return nil, Invalidf("there is no root node")
	}
	return nil, Invalidf("unknown node %T", n)
}

func (n *Filter) validate(v validator) ([]arrow.Field, error) {
	in, err := v.input(n.Input, "filter")
	if err != nil {
		return nil, err
	}
	return in, v.predicate(n.Predicate, in, "filter")
}

func (n *Limit) validate(v validator) ([]arrow.Field, error) {
	in, err := v.input(n.Input, "limit")
	if err != nil {
		return nil, err
	}
	if n.Limit < -1 || n.Offset < 0 {
		return nil, Invalidf("limit %d offset %d: neither may be negative", n.Limit, n.Offset)
	}
	return in, nil
}

func (v validator) input(input Node, of string) ([]arrow.Field, error) {
	if input == nil {
		return nil, Invalidf("%s needs an input", of)
	}
	return v.node(input)
}

func (n *Scan) validate(v validator) ([]arrow.Field, error) {
	if n.Table == nil || n.Table.Name == "" {
		return nil, Invalidf("scan needs a table")
	}
	for _, c := range n.Projection {
		if !ValidProjection(n.Table, c) {
			return nil, Invalidf("scan of %q projects column %d of %d", n.Table.Name, c, len(n.Table.Columns))
		}
	}
	fields := OutputFields(n)
	if n.Filter == nil {
		return fields, nil
	}
	return fields, v.predicate(n.Filter, fields, "scan of "+catalog.QuoteIdent(n.Table.Name))
}

func (n *Values) validate(v validator) ([]arrow.Field, error) {
	if n.Fields == nil {
		return nil, Invalidf("values need a schema")
	}
	fields := n.Fields.Fields()
	for r, row := range n.Rows {
		if len(row) != len(fields) {
			return nil, Invalidf("row %d of values has %d columns instead of %d", r+1, len(row), len(fields))
		}
		for i, e := range row {
			if err := v.expr(e, nil, "values"); err != nil {
				return nil, err
			}
			if !arrow.TypeEqual(e.Type(), fields[i].Type) {
				return nil, Invalidf("row %d of values: column %d is %s instead of %s", r+1, i+1, catalog.TypeName(e.Type()), catalog.TypeName(fields[i].Type))
			}
		}
	}
	return fields, nil
}

func (n *Project) validate(v validator) ([]arrow.Field, error) {
	in, err := v.input(n.Input, "projection")
	if err != nil {
		return nil, err
	}
	if len(n.Exprs) != len(n.Names) {
		return nil, Invalidf("projection has %d expressions and %d names", len(n.Exprs), len(n.Names))
	}
	for _, e := range n.Exprs {
		if err := v.expr(e, in, "projection"); err != nil {
			return nil, err
		}
	}
	return OutputFields(n), nil
}

func (n *Aggregate) validate(v validator) ([]arrow.Field, error) {
	in, err := v.input(n.Input, "aggregate")
	if err != nil {
		return nil, err
	}
	for _, g := range n.GroupBy {
		if g < 0 || g >= len(in) {
			return nil, Invalidf("aggregate groups by column %d of %d", g, len(in))
		}
	}
	for i := range n.Calls {
		if err := validAggregate(&n.Calls[i], len(in)); err != nil {
			return nil, err
		}
	}
	return AggregateFields(in, n.GroupBy, n.Calls), nil
}

// validAggregate checks a call over an input of so many columns.
func validAggregate(c *AggCall, columns int) error {
	f := aggregate.Get(c.Func)
	if f.Name == "" {
		return Invalidf("unknown aggregate %q", c.Func)
	}
	if c.Arg == -1 && !f.Star {
		return Invalidf("%s needs a column", c.Func)
	}
	if c.Arg < -1 || c.Arg >= columns {
		return Invalidf("%s reads column %d of %d", c.Func, c.Arg, columns)
	}
	if c.Arg == -1 && c.Distinct {
		return Invalidf("%s(*) of distinct rows", c.Func)
	}
	if args := len(f.Params) - 1; len(c.Args) != args && !f.HasFilter(1+len(c.Args)) {
		return Invalidf("%s has %d further arguments instead of %d", c.Func, len(c.Args), args)
	}
	for _, a := range c.Args {
		if a < 0 || a >= columns {
			return Invalidf("%s reads column %d of %d", c.Func, a, columns)
		}
	}
	if c.DataType == nil {
		return Invalidf("%s has no result type", c.Func)
	}
	return validKeys(c.OrderBy, columns)
}

func validKeys(keys []SortKey, columns int) error {
	for _, k := range keys {
		if k.Column < 0 || k.Column >= columns {
			return Invalidf("sort by column %d of %d", k.Column, columns)
		}
	}
	return nil
}

func (n *Union) validate(v validator) ([]arrow.Field, error) {
	if len(n.Branches) == 0 {
		return nil, Invalidf("union needs a branch")
	}
	branches := make([][]arrow.Field, len(n.Branches))
	for i, b := range n.Branches {
		var err error
		branches[i], err = v.input(b, "union")
		if err != nil {
			return nil, err
		}
		if len(branches[i]) != len(branches[0]) {
			return nil, Invalidf("branch %d of a union has %d columns instead of %d", i+1, len(branches[i]), len(branches[0]))
		}
		for c := range branches[i] {
			if l, r := branches[0][c].Type, branches[i][c].Type; !arrow.TypeEqual(l, r) {
				return nil, Invalidf("column %d of a union is %s and %s", c+1, catalog.TypeName(l), catalog.TypeName(r))
			}
		}
	}
	return unionFields(branches), nil
}

func (n *Window) validate(v validator) ([]arrow.Field, error) {
	in, err := v.input(n.Input, "window")
	if err != nil {
		return nil, err
	}
	for _, c := range n.PartitionBy {
		if c < 0 || c >= len(in) {
			return nil, Invalidf("window is partitioned by column %d of %d", c, len(in))
		}
	}
	if err := validKeys(n.OrderBy, len(in)); err != nil {
		return nil, err
	}
	if len(n.Calls) == 0 {
		return nil, Invalidf("window needs a function")
	}
	for i := range n.Calls {
		c := &n.Calls[i]
		for _, a := range c.Args {
			if a < 0 || a >= len(in) {
				return nil, Invalidf("%s reads column %d of %d", c.Func, a, len(in))
			}
		}
		if c.DataType == nil {
			return nil, Invalidf("%s has no result type", c.Func)
		}
		if err := validKeys(c.OrderBy, len(in)); err != nil {
			return nil, err
		}
		for _, b := range []FrameBound{c.Frame.Start, c.Frame.End} {
			if needs := b.Kind == Preceding || b.Kind == Following; needs != (b.Offset != nil) {
				return nil, Invalidf("%s has a frame bound %q with offset %v", c.Func, b.Kind, b.Offset)
			}
		}
	}
	return WindowFields(in, n.Calls), nil
}

func (n *Sort) validate(v validator) ([]arrow.Field, error) {
	in, err := v.input(n.Input, "sort")
	switch {
	case err != nil:
		return nil, err
	case len(n.Keys) == 0:
		return nil, Invalidf("sort needs at least one key")
	case n.Limit < -1:
		return nil, Invalidf("sort limit %d: it may not be negative", n.Limit)
	}
	return in, validKeys(n.Keys, len(in))
}

func (n *Join) validate(v validator) ([]arrow.Field, error) {
	left, err := v.input(n.Left, "join")
	if err != nil {
		return nil, err
	}
	right, err := v.input(n.Right, "join")
	if err != nil {
		return nil, err
	}
	switch n.Kind {
	case InnerJoin:
		if len(n.On) == 0 && n.Residual == nil {
			return nil, Invalidf("join needs at least one key")
		}
	case CrossJoin:
		if len(n.On) > 0 {
			return nil, Invalidf("cross join has keys")
		}
	case LeftJoin, RightJoin, FullJoin, SemiJoin, AntiJoin, MarkJoin, SingleJoin:
	default:
		return nil, Invalidf("unknown join kind %q", n.Kind)
	}
	for _, k := range n.On {
		if k.Left < 0 || k.Left >= len(left) || k.Right < 0 || k.Right >= len(right) {
			return nil, Invalidf("join key %d = %d of inputs with %d and %d columns", k.Left, k.Right, len(left), len(right))
		}
		if l, r := left[k.Left].Type, right[k.Right].Type; !SameKeyType(l, r) {
			return nil, Invalidf("join key %s = %s compares %s with %s", left[k.Left].Name, right[k.Right].Name, catalog.TypeName(l), catalog.TypeName(r))
		}
	}
	if n.Nearest != nil {
		return nil, Invalidf("a join has Nearest set before the plan is distributed")
	}
	fields := JoinFields(n.Kind, left, right)
	if n.Residual == nil {
		return fields, nil
	}
	return fields, v.predicate(n.Residual, pairFields(left, right), "join")
}

func (v validator) predicate(e Expr, in []arrow.Field, of string) error {
	if err := v.expr(e, in, of); err != nil {
		return err
	}
	if id := e.Type().ID(); id != arrow.BOOL && id != arrow.NULL {
		return Invalidf("%s: condition %s is %s, not boolean", of, e, catalog.TypeName(e.Type()))
	}
	return nil
}

// expr checks an expression over the given columns.
func (v validator) expr(e Expr, in []arrow.Field, of string) error {
	if e == nil {
		return Invalidf("%s: an expression is missing", of)
	}
	switch e := e.(type) {
	case *Column:
		if e.Index < 0 || e.Index >= len(in) {
			return Invalidf("%s: expression reads column %d of %d", of, e.Index, len(in))
		}
		if want := in[e.Index].Type; e.DataType == nil || !arrow.TypeEqual(e.DataType, want) {
			return Invalidf("%s: column %d is read as %v but is %v", of, e.Index, e.DataType, want)
		}
	case *Param:
		if v.params {
			return nil
		}
		return Invalidf("%s: parameter $%d has no value", of, e.Ordinal)
	case *Case:
		if len(e.Whens) == 0 || e.Type() == nil {
			return Invalidf("%s: CASE without a branch or type", of)
		}
	case *Call:
		switch e.Func {
		case "not", "is null", "is not null":
			if len(e.Args) != 1 {
				return Invalidf("%s: %q takes one argument, not %d", of, e.Func, len(e.Args))
			}
		}
		if e.DataType == nil {
			return Invalidf("%s: %q has no result type", of, e.Func)
		}
	case *Literal, *Cast, *InList:
		if e.Type() == nil {
			return Invalidf("%s: expression without a type", of)
		}
	default:
		return Invalidf("%s: unknown expression %T", of, e)
	}
	for _, c := range children(e) {
		if err := v.expr(c, in, of); err != nil {
			return err
		}
	}
	return nil
}

package eval

import (
	"cmp"
	"context"
	"runtime/debug"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/scalar/jsonfn"
	"skein/internal/exec/scalar/objectfn"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sqlstate"
)

// Evaluator computes one expression over batches. It owns scratch memory, so
// it serves one goroutine at a time.
type Evaluator struct {
	root  node
	nodes *[]node      // every compiled node; a slice would make the released type incomparable
	expr  planner.Expr // for errors

	indexes *indexList // invalidated before each batch

	quota     *kernel.TextQuota // nil until SetQuota or the first batch
	ownsQuota bool
}

// node is one compiled expression.
type node interface {
	// typ is the physical type of the result.
	typ() arrow.DataType
	// eval computes the rows of b in sel (nil: all b.Len). The result has
	// b.Len positions, those outside sel are unspecified, and is valid until
	// the next eval of the same node.
	eval(b *columnar.Batch, sel []int32) (*columnar.Vector, error)
}

// chooser is a boolean node that can narrow a selection directly.
type chooser interface {
	// choose appends the rows of sel (nil: all) for which the node is true.
	// dst may share memory with sel if it starts where sel does.
	choose(b *columnar.Batch, sel, dst []int32) ([]int32, error)
}

// Compile prepares an expression over batches of the given schema, whose types
// may be public or physical. It fails for functions that the registry does not
// have and for parameters that have no value yet.
func Compile(e planner.Expr, input *arrow.Schema) (*Evaluator, error) {
	c := compiler{input: input}
	root, err := c.compile(e)
	if err != nil {
		return nil, err
	}
	ev := &Evaluator{root: root, nodes: new(c.nodes), expr: e}
	ShareIndexes(ev)
	return ev, nil
}

// Type is the physical type of the results.
func (e *Evaluator) Type() arrow.DataType { return e.root.typ() }

// Eval computes the expression for the rows that b selects. The result has b.Len positions, of which only the selected
// ones are meaningful. It may be constant, dictionary-encoded or share memory with b, and is valid until the next Eval
// and as long as b is. Unselected rows raise no errors.
func (e *Evaluator) Eval(b *columnar.Batch) (v *columnar.Vector, err error) {
	defer e.recover(&err)
	if quota := e.ownQuota(); e.ownsQuota {
		defer quota.Close()
	}
	e.indexes.invalidate()
	return e.root.eval(b, b.Sel)
}

// Filter appends to sel the rows that b selects and for which the expression,
// a boolean, is true. sel must not share memory with b.Sel.
func (e *Evaluator) Filter(b *columnar.Batch, sel []int32) (out []int32, err error) {
	quota := e.ownQuota()
	if !e.ownsQuota {
		return predicate{e}.Filter(b, sel)
	}
	defer quota.Close()
	defer quota.DropInput()
	return quota.Filter(cmp.Or(quota.Ctx, context.Background()), predicate{e}, b, sel)
}

// predicate filters a batch that a quota has divided.
type predicate struct{ *Evaluator }

func (e predicate) Filter(b *columnar.Batch, sel []int32) (out []int32, err error) {
	defer e.recover(&err)
	e.indexes.invalidate()
	if e.root.typ().ID() != arrow.BOOL {
		return nil, execerr.Internalf("the filter %s is not boolean", e.expr)
	}
	return choose(e.root, b, b.Sel, sel)
}

// recover turns a panic of a kernel into an error of this evaluation, so that a
// defect fails one query instead of the process.
func (e *Evaluator) recover(err *error) {
	if r := recover(); r != nil {
		*err = sqlstate.New(sqlstate.InternalError, "evaluating %s: %v", e.expr, r).
			WithDetail("%s", debug.Stack()).Because(sqlstate.BadValue, sqlstate.Object{})
	}
}

// choose filters with the node's own choose method if it has one, and otherwise with its values.
func choose(n node, b *columnar.Batch, sel, dst []int32) ([]int32, error) {
	if c, ok := n.(chooser); ok {
		return c.choose(b, sel, dst)
	}
	v, err := n.eval(b, sel)
	if err != nil {
		return nil, err
	}
	return kernel.SelectTrue(v, b.Len, sel, dst), nil
}

type compiler struct {
	input  *arrow.Schema
	values []*letValue  // of the innermost let
	loop   *elementLoop // whose body is being compiled
	nodes  []node
	// unfused makes JSON extractions separate calls.
	unfused bool
	// finite says that the operands of an infinityNode are being compiled.
	finite bool
	// guarded are those among them that need a finiteNode.
	guarded []planner.Expr
}

func (c *compiler) compile(e planner.Expr) (node, error) {
	n, err := c.newNode(e)
	// A lowered expression returns the node that was added last.
	if err == nil && (len(c.nodes) == 0 || c.nodes[len(c.nodes)-1] != n) {
		c.nodes = append(c.nodes, n)
	}
	return n, err
}

func (c *compiler) newNode(e planner.Expr) (node, error) {
	if n, err := c.withInfinity(e); n != nil || err != nil {
		return n, err
	}
	if n, err := c.rounding(e); n != nil || err != nil {
		return n, err
	}
	switch x := e.(type) {
	case *planner.Column:
		return c.column(x)
	case *planner.Literal:
		v, err := ConstVector(x, 1)
		if err != nil {
			return nil, err
		}
		return &literalNode{v: *v}, nil
	case *planner.Call:
		return c.call(x)
	case *planner.Cast:
		return c.cast(x)
	case *planner.Case:
		return c.caseWhen(x)
	case *planner.InList:
		return c.inList(x)
	case *planner.Param:
		return nil, sqlstate.New(sqlstate.UndefinedParameter, "parameter $%d has no value", x.Ordinal)
	case nil:
		return nil, execerr.Internalf("a missing expression was compiled")
	}
	return nil, sqlstate.New(sqlstate.FeatureNotSupported, "expressions of kind %T cannot be evaluated", e)
}

func (c *compiler) compileAll(es []planner.Expr) ([]node, error) {
	nodes := make([]node, len(es))
	for i, e := range es {
		n, err := c.compile(e)
		if err != nil {
			return nil, err
		}
		nodes[i] = n
	}
	return nodes, nil
}

func (c *compiler) column(x *planner.Column) (node, error) {
	if c.input == nil || x.Index < 0 || x.Index >= c.input.NumFields() {
		return nil, execerr.Internalf("column %s (%d) is not in the input", x.Name, x.Index)
	}
	have := catalog.PhysicalType(c.input.Field(x.Index).Type)
	want := catalog.PhysicalType(x.DataType)
	if !arrow.TypeEqual(have, want) {
		return nil, execerr.Internalf("column %s (%d) has type %s where the expression expects %s", x.Name, x.Index, have, want)
	}
	return &columnNode{index: x.Index, dt: want}, nil
}

type columnNode struct {
	index int
	dt    arrow.DataType
}

func (n *columnNode) typ() arrow.DataType { return n.dt }

func (n *columnNode) eval(b *columnar.Batch, _ []int32) (*columnar.Vector, error) {
	if n.index >= len(b.Cols) {
		return nil, execerr.Internalf("a batch of %d columns has no column %d", len(b.Cols), n.index)
	}
	return b.Cols[n.index], nil
}

func (n *columnNode) choose(b *columnar.Batch, sel, dst []int32) ([]int32, error) {
	v, err := n.eval(b, sel)
	if err != nil {
		return nil, err
	}
	return kernel.SelectTrue(v, b.Len, sel, dst), nil
}

type literalNode struct{ v columnar.Vector }

func (n *literalNode) typ() arrow.DataType { return n.v.Type }

func (n *literalNode) eval(b *columnar.Batch, _ []int32) (*columnar.Vector, error) {
	n.v.Len = b.Len
	return &n.v, nil
}

func (c *compiler) call(x *planner.Call) (node, error) {
	switch x.Func {
	case "and", "or":
		return c.logic(x)
	case "coalesce":
		return c.coalesce(x)
	case "nullif":
		return c.nullIf(x)
	case planner.MapFunc, planner.AnyFunc, planner.AllFunc:
		return c.elementLoop(x)
	case Reduce:
		return c.reduction(x)
	case planner.ElementFunc, planner.OperandFunc:
		return c.loopValue(x)
	case planner.PivotCellFunc:
		return c.pivotCell(x)
	case planner.PivotReadFunc:
		return c.pivotRead(x)
	case ShortcutFunc, MemberFunc:
		return c.storedPathCall(x)
	case planner.LetFunc:
		return c.let(x)
	case planner.LetValueFunc:
		return c.letValue(x)
	}
	if step := triedStep(x); step != nil {
		return c.try(step)
	}
	if !c.unfused && c.loop == nil {
		if column, path := jsonPath(x); column != nil {
			return c.pathNode(x, column, path)
		}
		if query := wrappedQuery(x); query != nil {
			return c.queryItems(x, query)
		}
	}
	if directory, ok := planner.LazyArgument(x).(*objectfn.Lazy); ok {
		key, err := c.compile(x.Args[0])
		return &callNode{fn: scalar.Call{Kernel: directory.Kernel()}, args: []node{key}, dt: catalog.Text}, err
	}
	x = shiftByElapsed(x)
	f := scalar.Lookup(x.Func)
	if f == nil {
		return nil, sqlstate.New(sqlstate.UndefinedFunction, "function %s does not exist", x.Func)
	}
	operands := x.Args
	if f.ReadsReals {
		operands = withoutWidening(operands)
	}
	args, err := c.compileAll(operands)
	if err != nil {
		return nil, err
	}
	site := &kernel.CallSite{Name: x.Func, Result: catalog.PhysicalType(x.DataType)}
	for _, a := range args {
		site.Args = append(site.Args, a.typ())
		site.Consts = append(site.Consts, literalVector(a))
	}
	bound, err := f.Bind(site)
	if err != nil {
		return nil, err
	}
	n := &callNode{fn: bound, args: args, dt: site.Result}
	if !bound.Volatile {
		n.rebind = func() (scalar.Call, error) { return f.Bind(site) }
	}
	n.memo = newMemo(n)
	if x.Func == jsonfn.QueryFunc && !c.unfused && c.loop == nil {
		return c.sharedQuery(n), nil
	}
	return n, nil
}

func (c *compiler) cast(x *planner.Cast) (node, error) {
	arg, err := c.compile(x.Arg)
	if err != nil {
		return nil, err
	}
	return convert(arg, x.Arg.Type(), x.DataType)
}

// convert applies a conversion between two types of the plan. One that changes nothing disappears.
func convert(arg node, source, target arrow.DataType) (_ node, err error) {
	from, to := arg.typ(), catalog.PhysicalType(target)
	if arrow.TypeEqual(from, to) {
		return arg, nil
	}
	n := &callNode{args: []node{arg}, dt: to}
	if from.ID() == arrow.NULL {
		return n, nil // without a kernel the result is NULL
	}
	if coltype.HasEnum(from) { // The plan has the statement's labels, and a scan may have older ones.
		from, n.fn.Total = source, coltype.IsEnum(from)
	}
	n.fn.Kernel, err = casts.Kernel(from, to)
	if err != nil {
		return nil, err
	}
	if coltype.IsJSON(from) || coltype.IsJSON(to) { // Only these have working memory.
		n.rebind = func() (scalar.Call, error) {
			cast, err := casts.Kernel(from, to)
			return scalar.Call{Kernel: cast}, err
		}
	}
	n.memo = newMemo(n)
	return n, nil
}

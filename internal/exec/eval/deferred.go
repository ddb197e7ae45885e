package eval

import (
	"errors"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
	"skein/planner"
	"skein/sqlstate"
)

// This file evaluates the calls that defer data errors: see planner.TolerateFunc. Each
// first runs its argument on the whole batch, so a batch without errors costs nothing more.

func defersErrors(x *planner.Call) bool {
	switch x.Func {
	case planner.TolerateFunc, planner.RecheckFunc, planner.OrNullFunc, planner.ErrorOfFunc, planner.UnlessErrorFunc,
		planner.SubqueryBoundFunc, planner.SpeculateFunc:
		return true
	}
	return false
}

func (c *compiler) deferring(x *planner.Call) (node, error) {
	args, err := c.compileAll(x.Args)
	switch {
	case err != nil:
		return nil, err
	case x.Func == planner.UnlessErrorFunc && len(args) == 2:
		return &unlessErrorNode{value: args[0], failure: args[1]}, nil
	case x.Func == planner.UnlessErrorFunc || len(args) != 1:
		return nil, execerr.Internalf("%s has %d arguments", x.Func, len(args))
	case x.Func == planner.TolerateFunc, x.Func == planner.SubqueryBoundFunc:
		return &tolerateNode{cond: args[0]}, nil
	case x.Func == planner.SpeculateFunc:
		return &speculateNode{arg: args[0]}, nil
	case x.Func == planner.OrNullFunc:
		return &orNullNode{arg: args[0], expr: x.Args[0]}, nil
	case x.Func == planner.ErrorOfFunc:
		return &errorOfNode{arg: args[0], expr: x.Args[0]}, nil
	}
	return args[0], nil
}

// failures separates the rows on which an expression raises a data error from the others.
type failures struct {
	passed, failed []int32
	errs           []error // by position in failed
	all            []int32
}

func (f *failures) find(n node, b *columnar.Batch, sel []int32) error {
	f.passed, f.failed, f.errs = f.passed[:0], f.failed[:0], f.errs[:0]
	f.all = vec.AppendRows(f.all[:0], sel, b.Len)
	for rows := range slices.Chunk(f.all, threshold.FailureProbeRows.Int()) {
		if _, err := n.eval(b, rows); err == nil {
			f.passed = append(f.passed, rows...)
			continue
		}
		for i, row := range rows {
			switch _, err := n.eval(b, rows[i:i+1]); {
			case err == nil:
				f.passed = append(f.passed, row)
			case IsDataError(err):
				f.failed, f.errs = append(f.failed, row), append(f.errs, err)
			default:
				return err
			}
		}
	}
	return nil
}

// keep appends the rows for which cond is true or fails, and records the failures. dst must not share memory with sel.
func (f *failures) keep(cond node, b *columnar.Batch, sel, dst []int32) ([]int32, error) {
	f.failed = f.failed[:0]
	rows, err := choose(cond, b, sel, dst)
	if !IsDataError(err) {
		return rows, err
	}
	if err := f.find(cond, b, sel); err != nil {
		return nil, err
	}
	if rows = dst; len(f.passed) > 0 {
		if rows, err = choose(cond, b, f.passed, dst); err != nil {
			return nil, err
		}
	}
	rows = append(rows, f.failed...)
	slices.Sort(rows[len(dst):])
	return rows, nil
}

// chooseDespiteErrors applies the conjuncts of a filter after one of them has failed. SQL
// gives them no order, so an error counts only in a row that no other conjunct rejects.
func chooseDespiteErrors(terms []node, b *columnar.Batch, sel, dst []int32) ([]int32, error) {
	var f failures
	first := make([]error, b.Len)
	for _, t := range terms {
		var err error
		if sel, err = f.keep(t, b, sel, nil); err != nil || len(sel) == 0 {
			return dst, err
		}
		for i, row := range f.failed {
			if first[row] == nil {
				first[row] = f.errs[i]
			}
		}
	}
	for _, row := range sel {
		if first[row] != nil {
			return nil, first[row]
		}
	}
	return append(dst, sel...), nil
}

type tolerateNode struct {
	cond     node
	failures failures
	rows     []int32
	out      columnar.Vector
}

func (n *tolerateNode) typ() arrow.DataType { return catalog.Boolean }

func (n *tolerateNode) choose(b *columnar.Batch, sel, dst []int32) (_ []int32, err error) {
	n.rows, err = n.failures.keep(n.cond, b, sel, n.rows[:0])
	return append(dst, n.rows...), err
}

func (n *tolerateNode) eval(b *columnar.Batch, sel []int32) (_ *columnar.Vector, err error) {
	n.rows, err = n.failures.keep(n.cond, b, sel, n.rows[:0])
	if err != nil {
		return nil, err
	}
	n.out = columnar.Vector{Type: catalog.Boolean, Len: b.Len, Data: kernel.ScratchBytes(n.out.Data, b.Len)}
	clear(n.out.Data)
	for _, row := range n.rows {
		n.out.Data[row] = 1
	}
	return &n.out, nil
}

type orNullNode struct {
	arg      node
	expr     planner.Expr // of arg
	failed   bool         // in the last batch
	failures failures
	picker   picker
}

func (n *orNullNode) typ() arrow.DataType { return n.arg.typ() }

func (n *orNullNode) eval(b *columnar.Batch, sel []int32) (*columnar.Vector, error) {
	v, err := n.arg.eval(b, sel)
	n.failed = IsDataError(err)
	if !n.failed {
		return v, err
	}
	f, null := &n.failures, columnar.NewNull(n.typ(), b.Len)
	if err := f.find(n.arg, b, sel); err != nil || len(f.passed) == 0 {
		return null, err
	}
	if v, err = n.arg.eval(b, f.passed); err != nil {
		return nil, err
	}
	n.picker.start(b, sel)
	n.picker.take(v, f.passed)
	n.picker.take(null, f.failed)
	return n.picker.finish(n.typ(), b.Len)
}

type errorOfNode struct {
	arg      node
	expr     planner.Expr // of arg
	value    *orNullNode  // has evaluated expr for the same batch, or is nil
	failures failures
}

// ShareFailures avoids evaluating an expression again for its error, if an earlier evaluator has computed its value
// without failing. The caller must run all evaluators, in order, on each batch. An evaluator may be nil.
func ShareFailures(evaluators []*Evaluator) {
	var values []*orNullNode
	for _, e := range evaluators {
		if e == nil {
			continue
		}
		for _, n := range *e.nodes {
			if n, ok := n.(*errorOfNode); ok {
				if at := slices.IndexFunc(values, func(v *orNullNode) bool { return planner.EqualExpr(v.expr, n.expr) }); at >= 0 {
					n.value = values[at]
				}
			}
		}
		if v, ok := e.root.(*orNullNode); ok {
			values = append(values, v)
		}
	}
}

func (n *errorOfNode) typ() arrow.DataType { return catalog.Text }

func (n *errorOfNode) eval(b *columnar.Batch, sel []int32) (*columnar.Vector, error) {
	if n.value != nil && !n.value.failed {
		return columnar.NewNull(catalog.Text, b.Len), nil
	}
	if _, err := n.arg.eval(b, sel); !IsDataError(err) {
		return columnar.NewNull(catalog.Text, b.Len), err
	}
	out, err := columnar.NewBuilder(catalog.Text)
	if err != nil {
		return nil, err
	}
	if err := n.failures.find(n.arg, b, sel); err != nil {
		return nil, err
	}
	for i, row := range n.failures.failed {
		for out.Len() < int(row) {
			out.AppendNull()
		}
		if err := out.AppendBytes([]byte(ErrorText(n.failures.errs[i]))); err != nil {
			return nil, err
		}
	}
	for out.Len() < b.Len {
		out.AppendNull()
	}
	return out.Finish(), nil
}

const (
	// errorSeparator ends the code, the hint and the detail in the text of an error.
	errorSeparator = "\x1f"
	// maxErrorBytes bounds each part of that text, because a message may quote a long value.
	maxErrorBytes = 1024
)

// ErrorText returns the text that stands for an error until planner.UnlessError raises it.
func ErrorText(err error) string {
	e := &sqlstate.Error{Code: sqlstate.CodeOf(err), Message: err.Error()}
	errors.As(err, &e)
	text := string(e.Code)
	for _, part := range []string{e.Hint, e.Detail, e.Message} {
		text += errorSeparator + strings.ToValidUTF8(part[:min(len(part), maxErrorBytes)], "")
	}
	return text
}

func errorFromText(text string) error {
	parts := strings.SplitN(text, errorSeparator, 4)
	if len(parts) < 4 {
		return execerr.Internalf("%q is not a deferred error", text)
	}
	return &sqlstate.Error{Code: sqlstate.Code(parts[0]), Hint: parts[1], Detail: parts[2], Message: parts[3]}
}

type unlessErrorNode struct {
	value, failure node
	rows           []int32
}

func (n *unlessErrorNode) typ() arrow.DataType { return n.value.typ() }

func (n *unlessErrorNode) eval(b *columnar.Batch, sel []int32) (*columnar.Vector, error) {
	v, err := n.failure.eval(b, sel)
	if err != nil {
		return nil, err
	}
	if !vec.AllNull(v) {
		n.rows = vec.AppendRows(n.rows[:0], sel, b.Len)
		for _, row := range n.rows {
			if !v.IsNull(int(row)) {
				return nil, errorFromText(string(v.BytesAt(int(row))))
			}
		}
	}
	return n.value.eval(b, sel)
}

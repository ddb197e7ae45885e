package eval

import (
	"cmp"
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/types/coltype"
	"skein/planner"
)

// LateFilter applies a condition to batches whose columns get their values on demand. A conjunct asks for its columns
// only in the rows that the conjuncts before it have left, and cheap conjuncts go first.
type LateFilter struct {
	evaluator *Evaluator
	fill      func(column int, sel []int32) error
	filled    []bool // by column, for the rows of the current call
	err       error  // of fill

	conjunction *logicNode // nil if the condition is something else
	written     []node     // its terms in their first order, while they have another
}

// NewLateFilter takes over an evaluator of a condition on so many columns. fill gives a column its values in some rows.
func NewLateFilter(e *Evaluator, columns int, fill func(column int, sel []int32) error) *LateFilter {
	f := &LateFilter{evaluator: e, fill: fill, filled: make([]bool, columns)}
	conds := planner.Conjuncts(e.expr)
	and, ok := e.root.(*logicNode)
	if !ok || and.or || len(and.terms) != len(conds) {
		e.root = &lateTerm{node: e.root, filter: f, reads: planner.ColumnsOf(e.expr, columns)}
		return f
	}
	mayMove, highest, moved := !planner.IsVolatile(e.expr), 0, false
	for i, cond := range conds {
		term := &lateTerm{node: and.terms[i], filter: f, reads: planner.ColumnsOf(cond, columns), cost: costOf(cond)}
		term.moved = mayMove && term.cost < highest
		and.terms[i], highest, moved = term, max(highest, term.cost), moved || term.moved
	}
	if moved {
		f.conjunction, f.written = and, slices.Clone(and.terms)
		slices.SortStableFunc(and.terms, func(a, b node) int { return cmp.Compare(a.(*lateTerm).cost, b.(*lateTerm).cost) })
	}
	return f
}

// costOf ranks a condition. It is 0 for comparisons of numbers, and 2 for computations on texts or other long values.
// Comparisons of texts lie between, because they often need only the codes of a dictionary.
func costOf(cond planner.Expr) int {
	hasLongValues := planner.ContainsExpr(cond, func(e planner.Expr) bool {
		_, isLiteral := e.(*planner.Literal)
		_, isFixed := e.Type().(arrow.FixedWidthDataType)
		return !isLiteral && !isFixed && !coltype.IsNumeric(e.Type())
	})
	return kernel.BoolToInt(hasLongValues) + kernel.BoolToInt(!planner.Leakproof(cond))
}

// errMoved replaces the error of a conjunct that ran before its turn. It may have seen a row that a policy hides.
var errMoved = errors.New("a reordered condition has failed")

// Filter is Evaluator.Filter.
func (f *LateFilter) Filter(b *columnar.Batch, sel []int32) ([]int32, error) {
	clear(f.filled)
	rows, err := f.evaluator.Filter(b, sel)
	switch {
	case f.err != nil:
		return nil, f.err
	case errors.Is(err, errMoved):
		f.conjunction.terms, f.written = f.written, nil
		return f.Filter(b, sel)
	}
	return rows, err
}

// lateTerm is a conjunct that fills its columns. Each is chosen or masked before it is evaluated in any other way.
type lateTerm struct {
	node
	filter *LateFilter
	reads  []int
	cost   int
	moved  bool // before a conjunct that was written earlier
}

// load fills the columns that no earlier conjunct has filled. Those had at least the same rows.
func (t *lateTerm) load(sel []int32) error {
	f := t.filter
	for _, c := range t.reads {
		if !f.filled[c] && f.err == nil {
			f.filled[c], f.err = true, f.fill(c, sel)
		}
	}
	return f.err
}

func (t *lateTerm) choose(b *columnar.Batch, sel, dst []int32) ([]int32, error) {
	if err := t.load(sel); err != nil {
		return nil, err
	}
	rows, err := choose(t.node, b, sel, dst)
	if err != nil && t.moved && t.filter.written != nil {
		return nil, errMoved
	}
	return rows, err
}

func (t *lateTerm) mask(b *columnar.Batch, m kernel.Mask) bool {
	return t.load(b.Sel) == nil && mask(t.node, b, m)
}

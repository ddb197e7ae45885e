package planner

import "skein/sqlstate"

const (
	// maxPlanTerms bounds the total ExprSize of a tree.
	maxPlanTerms = 1 << 22
	// maxPlanColumns bounds the sum of the output columns of all nodes of a tree.
	maxPlanColumns = 1 << 22
	// maxExprDepth keeps an encoded expression within the 10,000 levels that
	// protobuf decodes. An operator takes two levels, a CASE three.
	maxExprDepth = 4096
	// maxInlinedDepth bounds the depth of an expression that inlining builds.
	maxInlinedDepth = 256
	// maxRepeatedTerms bounds the work that inlining may repeat in one expression.
	maxRepeatedTerms = 256

	// A long constant or IN list counts as several terms, because each copy is encoded.
	bytesPerTerm    = 256
	elementsPerTerm = 16
)

// ExprSize counts the terms of an expression: operators, columns and constants.
func ExprSize(e Expr) int {
	size := 0
	walk(e, func(x Expr) {
		size++
		switch x := x.(type) {
		case *InList:
			size += len(x.List) / elementsPerTerm
		case *Literal:
			switch v := x.Value.(type) {
			case string:
				size += len(v) / bytesPerTerm
			case []byte:
				size += len(v) / bytesPerTerm
			}
		}
	})
	return size
}

func exprDepth(e Expr) int {
	depth := 0
	for _, c := range children(e) {
		depth = max(depth, exprDepth(c))
	}
	return depth + 1
}

// Inlining returns the terms that e gains when each column i is replaced by
// exprs[i]. It reports false if the result would be too deep or repeat too much.
func Inlining(e Expr, exprs []Expr) (growth int, ok bool) {
	if c, is := e.(*Column); is {
		return ExprSize(exprs[c.Index]) - 1, true
	}
	uses := make(map[int]int)
	walk(e, func(x Expr) {
		if c, is := x.(*Column); is {
			uses[c.Index]++
		}
	})
	repeated, depth := 0, 0
	for column, n := range uses {
		extra := ExprSize(exprs[column]) - 1
		growth += n * extra
		repeated += (n - 1) * extra
		depth = max(depth, exprDepth(exprs[column]))
	}
	return growth, growth == 0 || repeated <= maxRepeatedTerms && exprDepth(e)+depth <= maxInlinedDepth
}

// planSize returns the total ExprSize of a tree, or 54000 above a limit.
// Rows of Values are data and do not count.
func planSize(n Node) (int, error) {
	size := 0
	if _, data := n.(*Values); !data {
		for _, e := range nodeExprs(n) {
			if exprDepth(e) > maxExprDepth {
				return 0, sqlstate.New(sqlstate.ProgramLimitExceeded, "an expression is more than %d operators deep", maxExprDepth).
					WithHint("Compute its inner parts in a subquery in FROM.")
			}
			if size += ExprSize(e); size > maxPlanTerms {
				return 0, planTooLarge()
			}
		}
	}
	for _, in := range n.Inputs() {
		below, err := planSize(in)
		if err != nil {
			return 0, err
		}
		if size += below; size > maxPlanTerms {
			return 0, planTooLarge()
		}
	}
	return size, nil
}

// checkColumns refuses a tree above maxPlanColumns: every operator gets a schema.
func checkColumns(root Node) error {
	columns := 0
	mapNodes(root, func(n Node) Node {
		columns += outputWidth(n)
		return n
	})
	if columns > maxPlanColumns {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the operators of the plan have %d columns in all, the limit is %d", columns, maxPlanColumns).
			WithHint("Select fewer columns, or use fewer joins and windows.")
	}
	return nil
}

func planTooLarge() error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the expressions of the plan have more than %d terms", maxPlanTerms).
		WithHint("Split the statement, or compute repeated parts in a WITH query AS MATERIALIZED.")
}

package logical

const (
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
	Walk(e, func(x Expr) {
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

// ExprDepth returns the height of an expression. A leaf has height 1.
func ExprDepth(e Expr) int {
	depth := 0
	for _, c := range children(e) {
		depth = max(depth, ExprDepth(c))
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
	Walk(e, func(x Expr) {
		if c, is := x.(*Column); is {
			uses[c.Index]++
		}
	})
	repeated, depth := 0, 0
	for column, n := range uses {
		extra := ExprSize(exprs[column]) - 1
		growth += n * extra
		repeated += (n - 1) * extra
		depth = max(depth, ExprDepth(exprs[column]))
	}
	return growth, growth == 0 || repeated <= maxRepeatedTerms && ExprDepth(e)+depth <= maxInlinedDepth
}

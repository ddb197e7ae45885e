package exec

import (
	"skein/catalog"
	"skein/internal/exec/operator"
	"skein/planner"
)

// This file finds the strings of which a query needs only the lengths. A scan knows those without decoding the text.

// skipUnreadText tells the scan of the current operator which of its strings nothing reads.
func (b *builder) skipUnreadText(scan *planner.TabletScan, part operator.Operator) {
	source, knowsLengths := part.(operator.LengthsOnlyScan)
	if !knowsLengths {
		return
	}
	schema := part.Schema()
	read := make([]bool, schema.NumFields())
	if next, projects := b.neighbour(1).(*planner.ProjectOp); projects {
		for _, e := range next.Exprs {
			markReadText(e, read)
		}
	} else if read = b.columnsRead(schema); read == nil {
		return
	}
	markReadText(scan.Filter, read)
	for c, field := range schema.Fields() {
		if isString := field.Type == catalog.Text || field.Type == catalog.Bytea; isString && !read[c] {
			source.OnlyLengths(c)
		}
	}
}

// markReadText marks the columns of an expression, which may be nil, except where it only measures them.
func markReadText(e planner.Expr, read []bool) {
	uses := make([]int, len(read))
	count := func(e planner.Expr, n int) {
		if c, isColumn := e.(*planner.Column); isColumn && 0 <= c.Index && c.Index < len(uses) {
			uses[c.Index] += n
		}
	}
	planner.ContainsExpr(e, func(e planner.Expr) bool {
		count(e, 1)
		count(measuredArgument(e), -1)
		return false
	})
	for c, n := range uses {
		read[c] = read[c] || n > 0
	}
}

// measuredArgument returns the argument of a call whose result follows from that string's length and validity, or nil.
func measuredArgument(e planner.Expr) planner.Expr {
	call, isCall := e.(*planner.Call)
	if !isCall || len(call.Args) == 0 {
		return nil
	}
	first := call.Args[0]
	switch name, unary := call.Func, len(call.Args) == 1; {
	case unary && (name == "octet_length" || name == "is null" || name == "is not null"):
		return first
	case unary && name == "length" && first.Type() == catalog.Bytea:
		return first
	case len(call.Args) != 2 || name != "=" && name != "<>":
		return nil
	case isEmptyString(call.Args[1]):
		return first
	case isEmptyString(first):
		return call.Args[1]
	}
	return nil
}

func isEmptyString(e planner.Expr) bool {
	literal, isLiteral := e.(*planner.Literal)
	if !isLiteral {
		return false
	}
	bytes, isBytes := literal.Value.([]byte)
	return literal.Value == any("") || isBytes && len(bytes) == 0
}

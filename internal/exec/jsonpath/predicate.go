package jsonpath

import (
	"bytes"
	"iter"

	"skein/internal/base/jsondoc"
)

// truth is a value of three-valued logic. In this order, && is the minimum and || the maximum.
type truth uint8

const (
	no truth = iota
	unknown
	yes
)

var truthItems = [...]Item{no: {JSON: []byte("false")}, unknown: {JSON: []byte("null")}, yes: {JSON: []byte("true")}}

func truthOf(b bool) truth {
	if b {
		return yes
	}
	return no
}

// test evaluates a predicate. An error that the document causes makes it unknown.
func (e *Evaluator) test(n *node, it Item) (truth, error) {
	silent, depth, computed, paired := e.Silent, e.depth, len(e.computed), e.paired
	e.Silent = true
	result, err := e.predicate(n, it)
	e.release(depth)
	e.Silent, e.computed, e.paired = silent, e.computed[:computed], paired
	if err == ErrSuppressed {
		return unknown, nil
	}
	return result, err
}

func (e *Evaluator) predicate(n *node, it Item) (truth, error) {
	switch n.op {
	case opExists:
		found, err := e.exists(n.args[0], it)
		return truthOf(found), err
	case opCompare, opRegex:
		return e.anyPair(n, it)
	}
	left, err := e.test(n.args[0], it)
	switch {
	case err != nil, n.op == opAnd && left == no, n.op == opOr && left == yes:
		return left, err
	case n.op == opNot:
		return yes - left, nil
	case n.op == opIsUnknown:
		return truthOf(left == unknown), nil
	}
	right, err := e.test(n.args[1], it)
	if n.op == opAnd {
		return min(left, right), err
	}
	return max(left, right), err
}

// anyPair tests whether a comparison holds for any items of its operands. In strict mode, one pair
// that cannot be compared makes it unknown.
func (e *Evaluator) anyPair(n *node, it Item) (result truth, err error) {
	left, err := e.collect(n.args[0], it)
	right := []Item{{}}
	switch {
	case err != nil || n.op == opRegex:
	case n.name == startsWith:
		right, err = e.collect(n.args[1], it)
	default:
		right, err = e.operand(n.args[1], it)
	}
	if err != nil {
		return unknown, err
	}
	for a := range e.unwrapped(left) {
		for _, b := range right {
			holds, err := e.compare(n, a, b)
			if err != nil || e.lax && holds == yes || !e.lax && holds == unknown {
				return holds, err
			}
			result = max(result, holds)
		}
	}
	return result, nil
}

// unwrapped yields the items that operand would list. The elements of a long array thus need no memory.
func (e *Evaluator) unwrapped(items []Item) iter.Seq[Item] {
	return func(yield func(Item) bool) {
		for _, it := range items {
			if e.lax && it.kind() == jsondoc.Array {
				for element := range it.children() {
					if !yield(element) {
						return
					}
				}
			} else if !yield(it) {
				return
			}
		}
	}
}

func (e *Evaluator) compare(n *node, a, b Item) (truth, error) {
	kind, order, err := a.kind(), 0, e.tick()
	switch {
	case err != nil:
	case n.op == opRegex && kind == jsondoc.String:
		matches, err := n.regexp.Match(e.Interrupter, e.content(a, 0))
		return truthOf(matches), err
	case n.name == startsWith && kind == jsondoc.String && b.kind() == kind:
		return truthOf(bytes.HasPrefix(e.content(a, 0), e.content(b, 1))), nil
	case n.op == opRegex, n.name == startsWith:
		return unknown, nil
	case (kind == jsondoc.Null) != (b.kind() == jsondoc.Null):
		return truthOf(n.name == "!="), nil
	case kind != b.kind(), !kind.Scalar(), a.moment.parts&hasDate != b.moment.parts&hasDate:
		return unknown, nil
	case kind == jsondoc.Number:
		order = compareNumbers(a.JSON, b.JSON)
	case kind == datetime:
		order, err = e.compareMoments(a.moment, b.moment)
	default: // The words false and true are in order too.
		order = bytes.Compare(e.content(a, 0), e.content(b, 1))
	}
	switch n.name {
	case "==":
		return truthOf(order == 0), err
	case "!=":
		return truthOf(order != 0), err
	case "<":
		return truthOf(order < 0), err
	case "<=":
		return truthOf(order <= 0), err
	case ">":
		return truthOf(order > 0), err
	}
	return truthOf(order >= 0), err
}

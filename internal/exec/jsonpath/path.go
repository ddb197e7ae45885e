// Package jsonpath parses and evaluates the SQL/JSON path language of PostgreSQL 17.
//
// A path runs on the index of a jsonb document that package jsondoc builds, so values are neither
// decoded nor copied. Numbers are exact decimals.
package jsonpath

import (
	"math"
	"strconv"

	"skein/internal/base/jsondoc"
	"skein/internal/exec/regex"
)

// Path is a parsed path. It is not safe for concurrent use.
type Path struct {
	// Temporal says that the path has a date or time method.
	Temporal bool

	strict bool
	root   *node
}

type operation uint8

const (
	opLiteral operation = iota
	opRoot
	opCurrent
	opLast
	opVariable

	opMember
	opMembers
	opSubscripts
	opElements
	opDescendants
	opFilter
	opMethod

	// These are the operators, from the tightest binding on. Predicates begin at opCompare.
	opSign
	opProduct
	opSum
	opCompare
	opAnd
	opOr

	opNot
	opIsUnknown
	opExists
	opRegex
)

// node is one step of a path. Each item that it yields is the input of next.
type node struct {
	op   operation
	name string // of an operator or a method; the flags of like_regex
	text []byte // a key, a variable, a pattern, or the JSON of a literal
	// args are the operands. Subscripts are pairs, whose second is nil without "to".
	args []*node
	next *node

	from, to int // the levels of .**
	regexp   *regex.Regexp
	method   *method
	template *template // compiled at its first use
}

// lastLevel is the level "last" of .**.
const lastLevel = math.MaxInt

func (n *node) isPredicate() bool { return n.op >= opCompare && n.next == nil }
func (n *node) isOperator() bool  { return n.op >= opSign && n.op <= opOr }

// Append appends the canonical text of the path.
func (p *Path) Append(dst []byte) []byte {
	if p.strict {
		dst = append(dst, "strict "...)
	}
	return p.root.append(dst, true)
}

// append prints n and the steps after it. With brackets, an operator gets parentheses.
func (n *node) append(dst []byte, brackets bool) []byte {
	brackets = brackets && (n.isOperator() || n.op == opRegex) ||
		n.next != nil && (n.op >= opSign || n.op == opLiteral && jsondoc.KindOf(n.text) == jsondoc.Number)
	if brackets {
		dst = append(n.appendStep(append(dst, '(')), ')')
	} else {
		dst = n.appendStep(dst)
	}
	for n = n.next; n != nil; n = n.next {
		dst = n.appendStep(dst)
	}
	return dst
}

func (n *node) appendStep(dst []byte) []byte {
	around := func(before, after string) []byte {
		return append(n.args[0].append(append(dst, before...), false), after...)
	}
	operand := func(dst []byte, x *node) []byte { return x.append(dst, x.isOperator() && x.op >= n.op) }
	switch n.op {
	case opLiteral:
		return append(dst, n.text...)
	case opVariable, opMember:
		return jsondoc.AppendString(append(dst, n.name...), n.text)
	case opSubscripts:
		separator := byte('[')
		for i := 0; i < len(n.args); i, separator = i+2, ',' {
			if dst = n.args[i].append(append(dst, separator), false); n.args[i+1] != nil {
				dst = n.args[i+1].append(append(dst, " to "...), false)
			}
		}
		return append(dst, ']')
	case opDescendants:
		return append(append(dst, ".**"...), n.levels()...)
	case opMethod:
		dst = append(dst, "."+n.name+"("...)
		for i, arg := range n.args {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = append(dst, arg.text...)
		}
		return append(dst, ')')
	case opFilter:
		return around("?(", ")")
	case opNot:
		return around("!(", ")")
	case opIsUnknown:
		return around("(", ") is unknown")
	case opExists:
		return around("exists (", ")")
	case opRegex:
		dst = jsondoc.AppendString(append(n.args[0].append(dst, true), " like_regex "...), n.text)
		if n.name != "" {
			dst = append(dst, ` flag "`+n.name+`"`...)
		}
		return dst
	case opSign:
		return operand(append(dst, n.name...), n.args[0])
	case opProduct, opSum, opCompare, opAnd, opOr:
		return operand(append(operand(dst, n.args[0]), " "+n.name+" "...), n.args[1])
	}
	return append(dst, n.name...)
}

func (n *node) levels() string {
	level := func(l int) string {
		if l == lastLevel {
			return "last"
		}
		return strconv.Itoa(l)
	}
	switch {
	case n.from == 0 && n.to == lastLevel:
		return ""
	case n.from == n.to:
		return "{" + level(n.from) + "}"
	}
	return "{" + level(n.from) + " to " + level(n.to) + "}"
}

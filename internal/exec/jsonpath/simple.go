package jsonpath

import (
	"slices"

	"skein/internal/base/jsondoc"
)

// This file describes the paths that need only some members of a document.

// Strict reports whether the path is in strict mode.
func (p *Path) Strict() bool { return p.strict }

// members returns the keys of the member accessors that directly follow n, and the step after them.
func (n *node) members() (keys []string, rest *node) {
	for rest = n.next; rest != nil && rest.op == opMember; rest = rest.next {
		keys = append(keys, string(rest.text))
	}
	return keys, rest
}

// Prefix returns the keys that follow each $ of the path. The items do not depend on other members of the objects on that way.
func (p *Path) Prefix() (common []string) {
	first := true
	var visit func(*node)
	visit = func(n *node) {
		for ; n != nil; n = n.next {
			if n.op == opMethod && n.method.apply == nil { // The ids of .keyvalue() are offsets in the document.
				common, first = nil, false
			}
			if n.op == opRoot {
				keys, _ := n.members()
				if first {
					common, first = keys, false
				}
				same := 0
				for same < min(len(common), len(keys)) && common[same] == keys[same] {
					same++
				}
				common = common[:same]
			}
			for _, arg := range n.args {
				visit(arg)
			}
		}
	}
	visit(p.root)
	return common
}

// Condition is a comparison of a member with a scalar, or a logical operator over such comparisons.
type Condition struct {
	// Op is "and", "or" or "not" if there are Operands, and otherwise a comparison operator of the path language.
	Op       string
	Operands []*Condition
	Keys     []string // from the root to the member
	Scalar   []byte   // as JSON
	// Source is the comparison as a path of its own.
	Source string
}

// Condition returns nil unless the whole path is a Condition. vars is the object with the variables.
func (p *Path) Condition(vars jsondoc.Value) *Condition {
	return p.condition(p.root, opRoot, nil, vars)
}

// Member recognizes a path such as $.a.b or $.a ? (@.b > 1). filter is nil for the former.
func (p *Path) Member(vars jsondoc.Value) (keys []string, filter *Condition, ok bool) {
	keys, rest := p.root.members()
	if rest != nil && rest.op == opFilter && rest.next == nil {
		filter = p.condition(rest.args[0], opCurrent, keys, vars)
	}
	return keys, filter, p.root.op == opRoot && (rest == nil || filter != nil)
}

var logicalNames = map[operation]string{opAnd: "and", opOr: "or", opNot: "not"}

// condition converts a predicate whose operands all begin with start, which is $ or @. That is the value at the keys current.
func (p *Path) condition(n *node, start operation, current []string, vars jsondoc.Value) *Condition {
	c := &Condition{Op: logicalNames[n.op]}
	switch {
	case n.next != nil:
		return nil
	case n.op == opCompare && n.name != startsWith && n.args[0].op == start:
		return p.comparison(n, current, vars)
	case c.Op == "":
		return nil
	}
	for _, arg := range n.args {
		operand := p.condition(arg, start, current, vars)
		if operand == nil {
			return nil
		}
		c.Operands = append(c.Operands, operand)
	}
	return c
}

func (p *Path) comparison(n *node, current []string, vars jsondoc.Value) *Condition {
	keys, rest := n.args[0].members()
	scalar := n.args[1].scalar(vars)
	if rest != nil || scalar == nil {
		return nil
	}
	keys = slices.Concat(current, keys)
	source := []byte("$")
	if p.strict {
		source = []byte("strict $")
	}
	for _, key := range keys {
		source = jsondoc.AppendString(append(source, '.'), []byte(key))
	}
	return &Condition{Op: n.name, Keys: keys, Scalar: scalar, Source: string(source) + " " + n.name + " " + string(scalar)}
}

// scalar returns the JSON of a literal or of a scalar variable, and nil for any other expression.
func (n *node) scalar(vars jsondoc.Value) []byte {
	switch {
	case n.next != nil:
	case n.op == opLiteral:
		return n.text
	case n.op == opVariable:
		if v := vars.Field(n.text); v.Exists() && v.Kind().Scalar() {
			return v.Raw()
		}
	}
	return nil
}

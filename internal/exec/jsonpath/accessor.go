package jsonpath

import "strconv"

// Accessor selects the member of an object that has Key or, if Key is nil, the element of an array at Index.
// With All it is [*], which selects every element.
type Accessor struct {
	Key   []byte
	Index int
	All   bool
}

// Chain is a path that consists of constant accessors, such as $.a[0].b or $.a[*].b[*]. Where each of them
// finds what it selects, the children of the last one are the path's items in either mode.
type Chain struct {
	Accessors []Accessor
	Strict    bool
}

// Chain returns the path as a Chain, if it is one.
func (p *Path) Chain() (c Chain, ok bool) {
	c.Strict = p.strict
	for n := p.root.next; n != nil; n = n.next {
		switch {
		case n.op == opMember:
			c.Accessors = append(c.Accessors, Accessor{Key: append([]byte{}, n.text...)})
		case n.op == opElements:
			c.Accessors = append(c.Accessors, Accessor{All: true})
		case n.op == opSubscripts && len(n.args) == 2 && n.args[1] == nil && n.args[0].op == opLiteral && n.args[0].next == nil:
			index, err := strconv.ParseUint(string(n.args[0].text), 10, 31)
			if err != nil {
				return c, false
			}
			c.Accessors = append(c.Accessors, Accessor{Index: int(index)})
		default:
			return c, false
		}
	}
	return c, p.root.op == opRoot
}

package avroread

import (
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
)

// The members by which JSON keeps the branches of a union apart. No valid field of a record has such a name.
const (
	BranchMember = "$type"  // the name of the branch
	ValueMember  = "$value" // the value, unless the branch is a record
)

// maxComparisons bounds the work for a schema's unions. Further branches count as ambiguous.
const maxComparisons = 1_000_000

// comparison finds the types that can have the same JSON.
type comparison struct {
	named map[string]*node
	count int
}

// tags returns the name of each branch of a union whose JSON could be that of another branch, and "" for the others.
// Plain strings, plain numbers and maps need no name, because the branches that resemble them have one.
func (c *comparison) tags(union *node) []string {
	tags, taken := make([]string, len(union.children)), map[string]bool{}
	for i, child := range union.children {
		branch := c.resolve(child)
		if branch.isPlain() || !c.isAmbiguous(union, i) {
			continue
		}
		tags[i] = branch.branchName()
		if taken[tags[i]] { // The specification forbids that, but not all writers check.
			tags[i] = fmt.Sprintf("%s.%d", tags[i], i+1)
		}
		taken[tags[i]] = true
	}
	return tags
}

func (c *comparison) isAmbiguous(union *node, branch int) bool {
	for i, other := range union.children {
		x, y := c.resolve(union.children[branch]), c.resolve(other)
		sameNumbers := x.isNumber() && y.isNumber() && x.label == y.label
		if i != branch && !sameNumbers && c.overlap(x, y) {
			return true
		}
	}
	return false
}

func (c *comparison) resolve(n *node) *node {
	if n.kind == kindRecursion {
		return c.named[n.name]
	}
	return n
}

// overlap reports whether two types may have a value with the same JSON.
func (c *comparison) overlap(x, y *node) bool {
	c.count++
	switch {
	case c.count > maxComparisons, x.nullable() && y.nullable(), x.kind == kindRecursion, y.kind == kindRecursion:
		return true
	case x.kind == kindNull, y.kind == kindNull:
		return false
	case x.kind == kindUnion:
		return slices.ContainsFunc(x.children, func(branch *node) bool { return c.overlap(branch, y) })
	case y.kind == kindUnion, y.kind == kindRecord && x.kind != kindRecord:
		return c.overlap(y, x)
	case x.kind == kindRecord:
		return c.recordOverlaps(x, y)
	case x.kind == kindList, y.kind == kindList: // Both may be empty.
		return x.kind == y.kind && x.isMap() == y.isMap()
	}
	return scalarsOverlap(x, y)
}

func (c *comparison) recordOverlaps(record, other *node) bool {
	if other.isMap() {
		values := other.children[0].children[1]
		return !slices.ContainsFunc(record.children, func(field *node) bool { return !c.overlap(field, values) })
	}
	if other.kind != kindRecord || len(other.children) != len(record.children) {
		return false
	}
	for i, field := range record.children {
		at, ok := other.typ.(*arrow.StructType).FieldIdx(record.fieldName(i))
		if !ok || !c.overlap(field, other.children[at]) {
			return false
		}
	}
	return true
}

func scalarsOverlap(x, y *node) bool {
	switch {
	case x.isNumber() || y.isNumber():
		return x.isNumber() && y.isNumber()
	case x.kind == kindBoolean || y.kind == kindBoolean:
		return x.kind == y.kind
	case x.isString() || y.isString():
		return true
	case x.kind == kindEnum && y.kind == kindEnum:
		return shareSymbol(x.symbols, y.symbols)
	case x.kind == kindFixed && y.kind == kindFixed && x.size != y.size:
		return false
	}
	return x.typ.ID() == y.typ.ID()
}

func shareSymbol(x, y []string) bool {
	known := make(map[string]bool, len(x))
	for _, symbol := range x {
		known[symbol] = true
	}
	return slices.ContainsFunc(y, func(symbol string) bool { return known[symbol] })
}

func (n *node) isNumber() bool {
	return n.kind == kindDecimal || arrow.IsInteger(n.typ.ID()) || arrow.IsFloating(n.typ.ID())
}

func (n *node) isString() bool { return n.kind == kindBytes && n.typ.ID() == arrow.STRING }

func (n *node) isPlain() bool { return n.isString() || n.isNumber() && n.label == "" || n.isMap() }

// branchName is the name that Avro's own JSON encoding gives a branch.
func (n *node) branchName() string {
	if n.fullName != "" {
		return n.fullName
	}
	return n.name
}

package constraint

import (
	"bytes"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/planner"
)

// A foreign key between a CHAR and a VARCHAR(n) ignores trailing spaces. A CHAR stores none, and release 0.4 stored
// its padded CHAR(n) as a VARCHAR(n).

// maxSpelledBytes bounds the padded spellings that a lookup lists. With more, it trims each stored value instead.
const maxSpelledBytes = 1 << 20

// ignoresSpaces reports whether one part of a foreign key links a CHAR and a VARCHAR(n).
func ignoresSpaces(r catalog.Reference, part int) bool {
	char := &r.Child.Columns[r.Child.ColumnByID(r.Key.Columns[part])]
	other := &r.Parent.Columns[r.Parent.ColumnByID(r.Key.ParentColumns[part])]
	if other.TextKind() == catalog.Char {
		char, other = other, char
	}
	isBoundedVarchar := other.TextKind() == catalog.Varchar && other.MaxLength > 0 && other.Type.ID() == arrow.STRING
	return char.TextKind() == catalog.Char && isBoundedVarchar
}

// IgnoresSpaces reports whether any part of a foreign key ignores trailing spaces. A child may then have several parents.
func IgnoresSpaces(r catalog.Reference) bool {
	for part := range r.Key.Columns {
		if ignoresSpaces(r, part) {
			return true
		}
	}
	return false
}

// lookupSpellings is Lookup for a side of a foreign key that ignores spaces. The projection starts with the key.
func lookupSpellings(r catalog.Reference, t *catalog.Table, projection []int, keys *Keys) (planner.Node, error) {
	rows := scanOf(t, projection)
	var conditions []planner.Expr
	for i := range r.Key.Columns {
		part := planner.ColumnOf(rows.Schema(), i)
		list, err := keys.literals(i, part.Type())
		switch {
		case err != nil || len(list) == 0:
			return nil, err
		case ignoresSpaces(r, i):
			conditions = append(conditions, anySpelling(part, &t.Columns[projection[i]], list))
		default:
			conditions = append(conditions, oneOf(part, list))
		}
	}
	return &planner.Filter{Input: rows, Predicate: planner.And(conditions...)}, nil
}

// anySpelling returns the condition that the value of a column is one of some texts, apart from trailing spaces.
func anySpelling(value planner.Expr, c *catalog.Column, texts []*planner.Literal) planner.Expr {
	longest := c.MaxLength
	if c.TextKind() == catalog.Char {
		longest = 0
	} else if longest*longest > maxSpelledBytes/len(texts) {
		value, longest = trimmed(value), 0
	}
	var spellings []string
	for _, l := range texts {
		text := strings.TrimRight(l.Value.(string), " ")
		for spaces := range max(longest-utf8.RuneCountInString(text), 0) + 1 {
			spellings = append(spellings, text+strings.Repeat(" ", spaces))
		}
	}
	slices.Sort(spellings)
	var list []*planner.Literal
	for _, text := range slices.Compact(spellings) {
		list = append(list, &planner.Literal{Value: text, DataType: c.Type})
	}
	return oneOf(value, list)
}

// WithoutOtherParents drops those removed keys of which the parent table still has another spelling. Their children keep a parent.
func WithoutOtherParents(r catalog.Reference, removed *planner.Scan, keys *Keys) (planner.Node, error) {
	if !IgnoresSpaces(r) {
		return removed, nil
	}
	parents, err := Rows(r, r.Parent, r.ParentOrdinals(), keys)
	if parents == nil {
		return removed, err
	}
	others := joinFirst(planner.AntiJoin, parents, scanOf(removed.Table, removed.Projection), make([]bool, len(r.Key.Columns)))
	return Join(r, planner.AntiJoin, removed, others), nil
}

func trimmed(text planner.Expr) planner.Expr {
	return &planner.Call{Func: "rtrim", Args: []planner.Expr{text}, DataType: catalog.Text, Null: text.Nullable()}
}

// trimmedAt returns a vector of one row, with the text of a row of v without its trailing spaces.
func trimmedAt(v *columnar.Vector, row int) *columnar.Vector {
	return columnar.NewConst(v.Type, bytes.TrimRight(v.BytesAt(row), " "), 1)
}

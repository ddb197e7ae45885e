package catalog

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/coltype"
)

// ForeignKey is a FOREIGN KEY constraint. The table that has it is the child.
type ForeignKey struct {
	Name string `json:"name"`
	// Columns are ids of the child's columns.
	Columns []int `json:"columns"`
	// Parent is the referenced table, or 0 if that is the child itself. It changes without a
	// new version of the child when the parent is rewritten.
	Parent TableID `json:"parent,omitempty"`
	// ParentColumns are the ids of the referenced columns, in the order of Columns.
	ParentColumns []int             `json:"parent_columns"`
	OnDelete      ReferentialAction `json:"on_delete"`
	OnUpdate      ReferentialAction `json:"on_update"`
	// Deferral applies to new children and to NO ACTION. The other actions always run with their statement.
	Deferral Deferral `json:"deferral,omitempty"`
	// NotValid says that rows older than the constraint may violate it.
	NotValid bool `json:"not_valid,omitempty"`
	// Comment is the text of COMMENT ON CONSTRAINT.
	Comment string `json:"comment,omitempty"`
}

// ReferentialAction says what happens to the child rows of a key that is deleted or changed.
type ReferentialAction string

// The referential actions, as SQL spells them.
const (
	NoAction   ReferentialAction = "NO ACTION"
	Restrict   ReferentialAction = "RESTRICT"
	Cascade    ReferentialAction = "CASCADE"
	SetNull    ReferentialAction = "SET NULL"
	SetDefault ReferentialAction = "SET DEFAULT"
)

// ForeignKeyNamed returns the index of a constraint in ForeignKeys, or -1.
func (t *Table) ForeignKeyNamed(name string) int {
	return slices.IndexFunc(t.ForeignKeys, func(k ForeignKey) bool { return k.Name == name })
}

// Reference is a foreign key with its two tables.
type Reference struct {
	Key           ForeignKey
	Child, Parent *Table
	// Hidden says that the child is not published yet. Only a commit checks its rows.
	Hidden bool
}

// ChildOrdinals returns the ordinals of the referencing columns.
func (r Reference) ChildOrdinals() []int { return r.Child.Ordinals(r.Key.Columns) }

// ParentOrdinals returns the ordinals of the referenced columns.
func (r Reference) ParentOrdinals() []int { return r.Parent.Ordinals(r.Key.ParentColumns) }

// ParentKeyName returns the name of the primary key or unique index that has exactly the
// referenced columns, or "" if there is none. A deferrable key cannot be referenced.
func (r Reference) ParentKeyName() string {
	wanted := slices.Sorted(slices.Values(r.ParentOrdinals()))
	matches := func(ordinals []int) bool { return slices.Equal(slices.Sorted(slices.Values(ordinals)), wanted) }
	if len(wanted) > 0 && matches(r.Parent.PrimaryKey) {
		return r.Parent.PrimaryKeyName()
	}
	for _, x := range r.Parent.Indexes {
		if x.Unique && !x.NotValid && !x.Computed() && !x.Deferral.Deferrable() && matches(r.Parent.Ordinals(x.Columns)) {
			return x.Name
		}
	}
	return ""
}

// Fits reports whether the referenced columns are a unique key whose types suit the child's.
func (r Reference) Fits() bool {
	return r.ParentKeyName() != "" && slices.EqualFunc(r.ChildOrdinals(), r.ParentOrdinals(), func(child, parent int) bool {
		return child >= 0 && CanReference(r.Child.Columns[child].Type, r.Parent.Columns[parent].Type)
	})
}

// CanReference reports whether a column of one type may reference one of another. Equal values
// of two such types have the same key encoding, unless one is a numeric and the other a decimal.
func CanReference(child, parent arrow.DataType) bool {
	if coltype.IsNumeric(child) || coltype.IsNumeric(parent) {
		exact := func(dt arrow.DataType) bool { return coltype.IsNumeric(dt) || arrow.IsDecimal(dt.ID()) }
		return exact(child) && exact(parent)
	}
	if coltype.IsNetwork(child) {
		return coltype.IsNetwork(parent)
	}
	return arrow.TypeEqual(child, parent) || arrow.IsSignedInteger(child.ID()) && arrow.IsSignedInteger(parent.ID())
}

// MayChange reports whether an update of the assigned columns may change a column of the key. Both lists hold ordinals.
func (t *Table) MayChange(key, assigned []int) bool {
	return slices.ContainsFunc(key, func(at int) bool { return slices.Contains(assigned, at) || t.Columns[at].Generated != "" })
}

// Referenced returns the ordinals of the table's columns that the given foreign keys reference. If assigned is not nil,
// it considers only the keys that an update of the assigned columns may change.
func (t *Table) Referenced(references []Reference, assigned []int) (ordinals []int) {
	for _, r := range references {
		if key := t.Ordinals(r.Key.ParentColumns); !slices.Contains(key, -1) && (assigned == nil || t.MayChange(key, assigned)) {
			ordinals = append(ordinals, key...)
		}
	}
	slices.Sort(ordinals)
	return slices.Compact(ordinals)
}

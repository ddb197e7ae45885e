package catalog

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
)

// Index is a secondary index, which may also be a UNIQUE constraint.
type Index struct {
	Name string `json:"name"`
	// Columns are the ids of the indexed columns. For a computed index they are all the columns that Parts and Where
	// read, and do not form its key.
	Columns []int `json:"columns"`
	// Parts has the SQL of each column or expression in the key of a computed index.
	Parts []string `json:"key_parts,omitempty"`
	// Where is the SQL of a partial index's predicate.
	Where string `json:"where,omitempty"`
	// Zone and NumericRules apply to Parts and Where, as they do in a Check.
	Zone         string       `json:"zone,omitempty"`
	NumericRules NumericRules `json:"numeric_rules,omitempty"`
	// Calls has the SQL functions of Parts and Where.
	Calls *Calls `json:"calls,omitempty"`
	// Digest is a hash of the five fields above and the table's enum types at the index's creation. A rename keeps it.
	Digest string `json:"digest,omitempty"`
	// Unique forbids two rows with equal values and no NULL among them.
	Unique bool `json:"unique,omitempty"`
	// Constraint says that the index was declared as a UNIQUE constraint.
	Constraint bool `json:"constraint,omitempty"`
	// Deferral is set only for a Constraint. A transaction may see duplicates in a deferrable one.
	Deferral Deferral `json:"deferral,omitempty"`
	// NotValid says that rows older than a unique index have not been checked yet.
	NotValid bool `json:"not_valid,omitempty"`
	// Comment is the text of COMMENT ON CONSTRAINT.
	Comment string `json:"comment,omitempty"`
	// Options has the method, the operator classes and the other clauses.
	Options IndexOptions `json:"options,omitzero"`
}

// Computed reports whether the index is partial or has an expression.
func (x Index) Computed() bool { return len(x.Parts) > 0 }

// Rewritten returns a copy of the index with each of its SQL texts replaced.
func (x Index) Rewritten(rewrite func(sql string) (string, error)) (_ Index, err error) {
	x.Parts = slices.Clone(x.Parts)
	for i := 0; i < len(x.Parts) && err == nil; i++ {
		x.Parts[i], err = rewrite(x.Parts[i])
	}
	if x.Where != "" && err == nil {
		x.Where, err = rewrite(x.Where)
	}
	return x, err
}

// ComputedUniqueIndexes returns the unique indexes that are partial or have an expression.
func (t *Table) ComputedUniqueIndexes() (list []Index) {
	for _, x := range t.Indexes {
		if x.Unique && x.Computed() {
			list = append(list, x)
		}
	}
	return list
}

// IndexNamed returns the position of an index in Indexes, or -1.
func (t *Table) IndexNamed(name string) int {
	return slices.IndexFunc(t.Indexes, func(x Index) bool { return x.Name == name })
}

// HasUniqueIndex reports whether the table has a unique key beside its primary key.
func (t *Table) HasUniqueIndex() bool {
	return slices.ContainsFunc(t.Indexes, func(x Index) bool { return x.Unique })
}

// Ordinals converts column ids to ordinals.
func (t *Table) Ordinals(ids []int) []int {
	ordinals := make([]int, len(ids))
	for i, id := range ids {
		ordinals[i] = t.ColumnByID(id)
	}
	return ordinals
}

// UniqueKeys returns the column ordinals of the primary key and of each unique index that is neither computed nor
// deferrable.
func (t *Table) UniqueKeys() (keys [][]int) {
	if len(t.PrimaryKey) > 0 {
		keys = append(keys, t.PrimaryKey)
	}
	for _, x := range t.Indexes {
		if x.Unique && !x.Computed() && !x.Deferral.Deferrable() {
			keys = append(keys, t.Ordinals(x.Columns))
		}
	}
	return keys
}

// DescribeKey formats the encoded values of some columns, as in "Key (a, b)=(1, 2)".
func (t *Table) DescribeKey(ordinals []int, key []byte) string {
	names, types := make([]string, len(ordinals)), make([]arrow.DataType, len(ordinals))
	for i, at := range ordinals {
		names[i], types[i] = QuoteIdent(t.Columns[at].Name), t.Columns[at].Type
	}
	return DescribeValues(names, types, key)
}

// DescribeValues is DescribeKey for values of any names and types.
func DescribeValues(names []string, types []arrow.DataType, key []byte) string {
	values, err := KeyText(types, key)
	if err != nil {
		values = []string{fmt.Sprintf("%x", key)}
	}
	return "Key (" + strings.Join(names, ", ") + ")=(" + strings.Join(values, ", ") + ")"
}

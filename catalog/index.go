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
	// Columns are the ids of the indexed columns.
	Columns []int `json:"columns"`
	// Unique forbids two rows with equal values and no NULL among them.
	Unique bool `json:"unique,omitempty"`
	// Constraint says that the index was declared as a UNIQUE constraint.
	Constraint bool `json:"constraint,omitempty"`
	// NotValid says that rows older than a unique index have not been checked yet.
	NotValid bool `json:"not_valid,omitempty"`
	// Comment is the text of COMMENT ON CONSTRAINT.
	Comment string `json:"comment,omitempty"`
}

// IndexNamed returns the place of an index in Indexes, or -1.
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

// UniqueKeys returns the column ordinals of the primary key and of each unique index.
func (t *Table) UniqueKeys() (keys [][]int) {
	if len(t.PrimaryKey) > 0 {
		keys = append(keys, t.PrimaryKey)
	}
	for _, x := range t.Indexes {
		if x.Unique {
			keys = append(keys, t.Ordinals(x.Columns))
		}
	}
	return keys
}

// DescribeKey spells the encoded values of some columns, as in "Key (a, b)=(1, 2)".
func (t *Table) DescribeKey(ordinals []int, key []byte) string {
	names, types := make([]string, len(ordinals)), make([]arrow.DataType, len(ordinals))
	for i, at := range ordinals {
		names[i], types[i] = QuoteIdent(t.Columns[at].Name), t.Columns[at].Type
	}
	values, err := KeyText(types, key)
	if err != nil {
		values = []string{fmt.Sprintf("%x", key)}
	}
	return "Key (" + strings.Join(names, ", ") + ")=(" + strings.Join(values, ", ") + ")"
}

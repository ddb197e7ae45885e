package catalog

import (
	"cmp"
	"slices"
)

// Check is a CHECK constraint.
type Check struct {
	Name string `json:"name"`
	// Expr is the SQL of a boolean expression over the table's columns.
	Expr string `json:"expr"`
	// Zone is the time zone in which Expr is evaluated; "" is UTC.
	Zone string `json:"zone,omitempty"`
	// NumericRules are the rules under which Expr is evaluated.
	NumericRules NumericRules `json:"numeric_rules,omitempty"`
	// Calls has the SQL functions of Expr.
	Calls *Calls `json:"calls,omitempty"`
	// Columns are the ids of the columns that Expr reads.
	Columns []int `json:"columns,omitempty"`
	// NotValid says that rows older than the constraint may violate it.
	NotValid bool `json:"not_valid,omitempty"`
	// NoInherit records NO INHERIT, which changes nothing. It needs the gate compat.DeclaredTypes.
	NoInherit bool `json:"no_inherit,omitempty"`
	// Comment is the text of COMMENT ON CONSTRAINT.
	Comment string `json:"comment,omitempty"`
}

// Identity is the kind of an identity column, or "" for another column.
type Identity string

// The kinds of identity columns, as SQL spells them.
const (
	IdentityAlways    Identity = "ALWAYS"
	IdentityByDefault Identity = "BY DEFAULT"
)

// WriteLock keeps writers out of a table while ALTER TABLE validates or rewrites it.
type WriteLock struct {
	// Epoch is the metadata version that took the lock. It becomes the table's
	// WriteEpoch when the lock is released.
	Epoch uint64 `json:"epoch"`
	// UntilUnixMS is the time after which any gateway may release the lock.
	UntilUnixMS int64 `json:"until_unix_ms"`
	// Copy is the hidden table that a rewrite is filling, or 0.
	Copy TableID `json:"copy,omitempty"`
	// Holder is the transaction that has the lock, or "" for a single statement.
	Holder string `json:"holder,omitempty"`
}

// PrimaryKeyName is the name of the primary key constraint.
func (t *Table) PrimaryKeyName() string { return cmp.Or(t.KeyName, t.Name+"_pkey") }

// HasRowExpressions reports whether the table has a CHECK constraint or a generated
// column.
func (t *Table) HasRowExpressions() bool {
	return len(t.Checks) > 0 || slices.ContainsFunc(t.Columns, func(c Column) bool { return c.Generated != "" })
}

// MissingValue returns the SQL of the constant that the column has in rows written before the column was added. It is
// "" for NULL.
func (c *Column) MissingValue() string {
	if c.Missing == "NULL" {
		return ""
	}
	return cmp.Or(c.Missing, c.Default)
}

// SetDefault changes the default to one without Calls, and keeps the MissingValue.
func (c *Column) SetDefault(sql string) {
	c.Missing, c.Default, c.WrittenDefault = cmp.Or(c.MissingValue(), "NULL"), sql, ""
	if c.Generated == "" {
		c.Calls = nil
	}
}

// DeclaredDefault is the DEFAULT clause that users see. An identity column has none.
func (c *Column) DeclaredDefault() string {
	if c.Identity != "" {
		return ""
	}
	return c.Default
}

// SameColumns converts column ordinals of another version of the table to ordinals of t.
// A column that t lacks becomes -1.
func (t *Table) SameColumns(other *Table, ordinals []int) (out []int) {
	for _, at := range ordinals {
		out = append(out, t.ColumnByID(other.ColumnID(at)))
	}
	return out
}

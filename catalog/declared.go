package catalog

import "slices"

// Declared holds the parts of a column's declaration that Type and MaxLength do not express. For a list, it describes
// the elements. Any non-zero value needs the gate compat.DeclaredTypes.
type Declared struct {
	// Text distinguishes the character types.
	Text TextKind `json:"text,omitempty"`
	// Precise says that the declaration has a precision that Type does not show. That applies to TIMESTAMP(p) with p
	// other than 0, 3 and 9, to TIME(p), to INTERVAL(p), and to the NUMERIC(p,s) as which plain NUMERIC is stored.
	Precise bool `json:"precise,omitempty"`
	// Digits is the declared precision p, except for a NUMERIC.
	Digits int `json:"digits,omitempty"`
	// Plain marks a NUMERIC without a precision under PostgreSQL's rules, whichever decimal type stores it.
	Plain bool `json:"plain,omitempty"`
	// Integer marks a float or a decimal that a query has computed, and that is an integer in DuckDB. The operator // truncates it.
	Integer bool `json:"integer,omitempty"`
	// OID marks a BIGINT that is declared as oid, and holds unsigned 32-bit numbers. It needs the gate compat.OIDColumns.
	OID bool `json:"oid,omitempty"`
	// Fields are those of an INTERVAL, such as "day to second".
	Fields string `json:"fields,omitempty"`
	// Collation is the name in a COLLATE clause. All collations order by bytes.
	Collation string `json:"collation,omitempty"`
}

// TextKind is one of SQL's character types. It is "" for TEXT. A column with "" and a MaxLength is a VARCHAR.
type TextKind string

const (
	// Varchar is VARCHAR, which behaves as TEXT does.
	Varchar TextKind = "varchar"
	// Char is PostgreSQL's CHAR. Its values are stored without trailing spaces.
	Char TextKind = "char"
)

// TextKind returns the character type of a column or of its elements, or "" for TEXT and all other types.
func (c *Column) TextKind() TextKind {
	if c.Declared.Text == "" && c.MaxLength > 0 {
		return Varchar
	}
	return c.Declared.Text
}

// IndexOptions are the further clauses of an index. Except in a keyless index they have no effect, and are stored
// because migration tools compare them with their models. Any non-zero value needs the gate compat.DeclaredTypes.
type IndexOptions struct {
	// Method is the name after USING, or "" for btree.
	Method string `json:"method,omitempty"`
	// Keys is nil, or has an entry for each column or expression of the key.
	Keys []KeyOptions `json:"keys,omitempty"`
	// Include has the ids of the columns of INCLUDE.
	Include []int `json:"include,omitempty"`
	// Storage has the parameters of WITH, as name=value.
	Storage []string `json:"storage,omitempty"`
}

// KeyOptions are the clauses after one column or expression of an index.
type KeyOptions struct {
	Descending bool `json:"descending,omitempty"`
	// NullsFirst is also set where DESC implies it.
	NullsFirst bool   `json:"nulls_first,omitempty"`
	Collation  string `json:"collation,omitempty"`
	// Class is the name of the operator class.
	Class string `json:"class,omitempty"`
	// Parameters is the SQL between the parentheses after the class. Only a keyless index has any.
	Parameters string `json:"parameters,omitempty"`
}

// IsZero reports whether the index has no option.
func (o IndexOptions) IsZero() bool {
	return o.Method == "" && len(o.Keys)+len(o.Include)+len(o.Storage) == 0
}

// Key returns the options of one part of the key.
func (o IndexOptions) Key(part int) KeyOptions {
	if part < len(o.Keys) {
		return o.Keys[part]
	}
	return KeyOptions{}
}

// HasDeclarations reports whether a definition has a field that needs the gate compat.DeclaredTypes.
func (t *Table) HasDeclarations() bool {
	return slices.ContainsFunc(t.Columns, func(c Column) bool { return c.Declared != Declared{} || c.WrittenDefault != "" || c.Categories() != "" }) ||
		slices.ContainsFunc(t.Indexes, func(x Index) bool { return !x.Options.IsZero() }) ||
		slices.ContainsFunc(t.Checks, func(k Check) bool { return k.NoInherit })
}

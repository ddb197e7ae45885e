package bind

import (
	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// TypeModifier returns PostgreSQL's type modifier of a column, and reports whether the column's declaration determines
// it.
func TypeModifier(c *catalog.Column) (int32, bool) { return sqltype.DeclaredModifier(c) }

// IntervalSuffix writes the fields and the precision of an INTERVAL.
func IntervalSuffix(d catalog.Declared) string { return ddltext.IntervalSuffix(d) }

// Fitted adjusts a value of a column's type to the column's declaration. It returns nil if the value is stored
// unchanged.
func Fitted(e planner.Expr, c *catalog.Column) planner.Expr { return typecheck.Fitted(e, c) }

// FormatKeyOptions writes the clauses after one part of an index's key.
func FormatKeyOptions(k catalog.KeyOptions) string { return ddltext.FormatKeyOptions(k) }

// FormatIndexOptions writes the clauses INCLUDE and WITH of an index.
func FormatIndexOptions(t *catalog.Table, o catalog.IndexOptions) string {
	return ddltext.FormatIndexOptions(t, o)
}

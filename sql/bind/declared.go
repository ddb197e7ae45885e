package bind

import (
	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// TypeModifier returns PostgreSQL's type modifier of a column, and reports whether its declaration decides that.
func TypeModifier(c *catalog.Column) (int32, bool) { return sqltype.DeclaredModifier(c) }

// IntervalSuffix writes the fields and the precision of an INTERVAL.
func IntervalSuffix(d catalog.Declared) string { return ddltext.IntervalSuffix(d) }

// Fitted returns what a column stores for a value of its type, or nil if that is the value itself.
func Fitted(e planner.Expr, c *catalog.Column) planner.Expr { return typecheck.Fitted(e, c) }

// FormatKeyOptions writes the clauses after one part of an index's key.
func FormatKeyOptions(k catalog.KeyOptions) string { return ddltext.FormatKeyOptions(k) }

// FormatIndexOptions writes the clauses INCLUDE and WITH of an index.
func FormatIndexOptions(t *catalog.Table, o catalog.IndexOptions) string {
	return ddltext.FormatIndexOptions(t, o)
}

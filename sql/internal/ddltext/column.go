package ddltext

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/sql/internal/sqltype"
)

// NeedsValueRules reports whether a declared type is a timestamp whose precision Skein's value rules round up.
func NeedsValueRules(dt arrow.DataType, d catalog.Declared) bool {
	leaf, _ := coltype.Leaf(dt)
	return leaf.ID() == arrow.TIMESTAMP && d.Precise && d.Digits%3 != 0
}

// formatColumn writes a column's definition for a session with the behaviors in reader.
func formatColumn(c *catalog.Column, reader semantics.Set) string {
	if serial := serialType(c); serial != "" {
		return QuoteIdent(c.Name) + " " + serial + " NOT NULL"
	}
	out := QuoteIdent(c.Name) + " " + DeclaredType(c)
	if leaf, _ := coltype.Leaf(c.Type); c.Domain != nil {
		out = QuoteIdent(c.Name) + " " + c.Domain.QualifiedName()
	} else if leaf.ID() == arrow.STRUCT {
		out = QuoteIdent(c.Name) + " " + sqltype.FormatStruct(c.Type)
	} else if coltype.IsEnum(leaf) {
		out = QuoteIdent(c.Name) + " " + catalog.QualifiedTypeName(c.Type)
	} else if coltype.IsNumeric(leaf) { // Skein's rules declare only decimals.
		out = QuoteIdent(c.Name) + " " + semantics.Comment(semantics.PostgreSQL.Words(semantics.NumericRules)) + DeclaredType(c)
	} else if NeedsValueRules(c.Type, c.Declared) && !reader.Has(semantics.ExactDeclarations|semantics.ExactTimePrecision) {
		out = QuoteIdent(c.Name) + " " + semantics.Mark(DeclaredType(c), semantics.ValueRules)
	}
	if c.Declared.Collation != "" {
		out += " COLLATE " + sqllex.QuoteName(c.Declared.Collation)
	}
	if !c.Nullable {
		out += " NOT NULL"
	}
	switch clause := GeneratedClause(c); {
	case clause != "":
		out += " " + clause
	case c.Missing != "" && strings.Contains(c.Default, " "): // DEFAULT takes some operators only in parentheses
		out += " DEFAULT (" + c.Default + ")"
	case c.Default != "":
		out += " DEFAULT " + c.Default
	}
	return out
}

// DeclaredType returns the type of a column for CREATE TABLE, in a form that means the same in every session.
func DeclaredType(c *catalog.Column) string {
	leaf, dims := coltype.Leaf(c.Type)
	brackets := strings.Repeat("[]", dims)
	switch d := c.Declared; {
	case d.OID:
		return "oid" + brackets
	case d.Text == catalog.Char && c.MaxLength > 0:
		return fmt.Sprintf("bpchar(%d)", c.MaxLength) + brackets
	case d.Text == catalog.Char:
		return "bpchar" + brackets
	case d.Text == catalog.Varchar && c.MaxLength == 0:
		return "varchar" + brackets
	case d.Fields != "":
		return "interval " + IntervalSuffix(d) + brackets
	case d.Precise && !sqltype.IsDecimalOrNumeric(leaf):
		name, _, _ := strings.Cut(catalog.TypeName(leaf), "(")
		return fmt.Sprintf("%s(%d)", name, d.Digits) + brackets
	}
	return ColumnType(c)
}

// IntervalSuffix writes the fields and the precision of an INTERVAL.
func IntervalSuffix(d catalog.Declared) string {
	if d.Precise {
		return fmt.Sprintf("%s(%d)", d.Fields, d.Digits)
	}
	return d.Fields
}

// ColumnType is the type of a column without its Declared, as Flight clients know it.
func ColumnType(c *catalog.Column) string {
	if c.MaxLength > 0 {
		_, dims := coltype.Leaf(c.Type)
		return fmt.Sprintf("varchar(%d)", c.MaxLength) + strings.Repeat("[]", dims)
	}
	return catalog.TypeName(c.Type)
}

// serialType returns the serial type that declares a column, or "" if none does.
func serialType(c *catalog.Column) string {
	if c.Sequence == nil || c.Domain != nil || c.Identity != "" || c.Nullable || !sqltype.IsInteger(c.Type) || c.Sequence.SequenceOptions != sqltype.PlainSequence(c.Type) {
		return ""
	}
	return map[int]string{16: "smallserial", 32: "serial", 64: "bigserial"}[c.Sequence.Bits]
}

// GeneratedClause returns the GENERATED clause of a column, or "".
func GeneratedClause(c *catalog.Column) string {
	switch {
	case c.Generated != "":
		return "GENERATED ALWAYS AS (" + c.Generated + ") STORED"
	case c.Identity == "":
		return ""
	}
	clause, o := "GENERATED "+string(c.Identity)+" AS IDENTITY", c.Sequence.SequenceOptions
	o.Bits = sqltype.PlainSequence(c.Type).Bits
	if o == sqltype.PlainSequence(c.Type) {
		return clause
	}
	clause += fmt.Sprintf(" (START WITH %d INCREMENT BY %d MINVALUE %d MAXVALUE %d CACHE %d", o.Start, o.Increment, o.Min, o.Max, o.Cache)
	if o.Cycle {
		clause += " CYCLE"
	}
	return clause + ")"
}

// ColumnNames lists the quoted names of some columns, separated by commas.
func ColumnNames(t *catalog.Table, ordinals []int) string {
	names := make([]string, len(ordinals))
	for i, at := range ordinals {
		names[i] = QuoteIdent(t.Columns[at].Name)
	}
	return strings.Join(names, ", ")
}

// QuoteIdent quotes a name that is no bare identifier, keywords included.
func QuoteIdent(name string) string {
	if slices.Contains(sqllex.Reserved, name) {
		return sqllex.QuoteName(name)
	}
	return catalog.QuoteIdent(name)
}

package ddltext

import (
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/schema/tableoption"
	"skein/internal/semantics"
)

// FormatCreateTable writes the canonical CREATE TABLE statement of a table,
// with every default visible. Binding it yields the same table without ids;
// a table that is not placed yet counts as one tablet. It omits the foreign keys
// that reference other tables.
func FormatCreateTable(t *catalog.Table) string {
	return FormatCreateTableIn(t, func(catalog.TableID) *catalog.Table { return nil })
}

// FormatCreateTableIn is like FormatCreateTable, and includes the foreign keys whose parent tables the function
// relation finds.
func FormatCreateTableIn(t *catalog.Table, relation func(catalog.TableID) *catalog.Table) string {
	return createTable(t, relation, Printer{}.behaviors())
}

// createTable is FormatCreateTableIn for a session with the behaviors in reader.
func createTable(t *catalog.Table, relation func(catalog.TableID) *catalog.Table, reader semantics.Set) string {
	var out strings.Builder
	name := QuoteIdent(t.Name)
	if t.Schema == "" || t.Temporary != nil {
		fmt.Fprintf(&out, "CREATE TEMPORARY TABLE %s (\n", name)
	} else {
		name = QuoteIdent(t.Schema) + "." + name
		fmt.Fprintf(&out, "CREATE TABLE %s (\n", name)
	}
	for i := range t.Columns {
		if i > 0 {
			out.WriteString(",\n")
		}
		out.WriteString("    ")
		differsInCase := func(c catalog.Column) bool { return strings.EqualFold(c.Name, t.Columns[i].Name) }
		if reader.Has(semantics.PreserveNames) && slices.ContainsFunc(t.Columns[:i], differsInCase) { // It would be refused.
			out.WriteString(semantics.Comment(semantics.Skein.Words(semantics.PreserveNames)))
		}
		out.WriteString(formatColumn(&t.Columns[i], reader))
	}
	if len(t.PrimaryKey) > 0 {
		out.WriteString(",\n    ")
		if t.KeyName != "" {
			out.WriteString("CONSTRAINT " + QuoteIdent(t.KeyName) + " ")
		}
		out.WriteString(FormatPrimaryKey(t))
	}
	for _, x := range t.Indexes {
		if x.Constraint {
			fmt.Fprintf(&out, ",\n    CONSTRAINT %s %s", QuoteIdent(x.Name), FormatUnique(t, x))
		}
	}
	for _, check := range t.Checks {
		fmt.Fprintf(&out, ",\n    CONSTRAINT %s %s", QuoteIdent(check.Name), FormatCheck(check))
	}
	afterIndexes := ""
	for _, key := range t.ForeignKeys {
		r := catalog.Reference{Key: key, Child: t, Parent: t}
		if key.Parent != 0 {
			r.Parent = relation(key.Parent)
		}
		if r.Parent == nil || !r.Fits() {
			continue
		}
		clause := "CONSTRAINT " + QuoteIdent(key.Name) + " " + FormatForeignKey(r)
		if at := t.IndexNamed(r.ParentKeyName()); key.Parent == 0 && at >= 0 && !t.Indexes[at].Constraint {
			afterIndexes += ";\nALTER TABLE " + name + " ADD " + clause
		} else {
			out.WriteString(",\n    " + clause)
		}
	}
	out.WriteString("\n)")
	if key := FormatPartitionKey(t); key != "" {
		out.WriteString(" PARTITION BY " + key)
	}
	out.WriteString(formatWith(append(tableoption.OfTable(t), tableoption.ImpliedZone(t)...)))
	formatCreateIndexes(&out, t, name)
	return out.String() + afterIndexes
}

// FormatPartitionKey writes what follows PARTITION BY, or "" for a table without the clause.
func FormatPartitionKey(t *catalog.Table) string {
	switch p := &t.Partitioning; p.Kind {
	case catalog.Hash, catalog.Tenant:
		return "HASH (" + ColumnNames(t, p.Columns) + ")"
	case catalog.Range, catalog.TimeRange:
		return "RANGE (" + ColumnNames(t, p.Columns) + ")"
	}
	return ""
}

// formatWith writes a WITH clause after a space, or "" without options.
func formatWith(options []tableoption.Entry) string {
	if len(options) == 0 {
		return ""
	}
	var list []string
	for _, o := range options {
		if o.IsText {
			o.Value = sqllex.QuoteString(o.Value)
		}
		list = append(list, o.Name+" = "+o.Value)
	}
	return " WITH (" + strings.Join(list, ", ") + ")"
}

package ddltext

import "skein/catalog"

// FormatPrimaryKey writes the clause that declares a table's primary key.
func FormatPrimaryKey(t *catalog.Table) string {
	return "PRIMARY KEY (" + ColumnNames(t, t.PrimaryKey) + ")"
}

// FormatCheck writes the clause that declares a CHECK constraint.
func FormatCheck(check catalog.Check) string {
	out := "CHECK (" + check.Expr + ")"
	if check.NoInherit {
		out += " NO INHERIT"
	}
	if check.NotValid {
		out += " NOT VALID"
	}
	return out
}

// FormatUnique writes the clause that declares a UNIQUE constraint.
func FormatUnique(t *catalog.Table, x catalog.Index) string {
	return "UNIQUE (" + ColumnNames(t, t.Ordinals(x.Columns)) + ")" + FormatIndexOptions(t, x.Options) + deferralClauses[x.Deferral]
}

var deferralClauses = map[catalog.Deferral]string{
	catalog.InitiallyImmediate: " DEFERRABLE", catalog.InitiallyDeferred: " DEFERRABLE INITIALLY DEFERRED",
}

// FormatForeignKey writes the clause that declares a foreign key.
func FormatForeignKey(r catalog.Reference) string {
	parent := QuoteIdent(r.Parent.Name)
	if r.Parent.Temporary == nil && r.Parent.Schema != "" {
		parent = QuoteIdent(r.Parent.Schema) + "." + parent
	}
	return formatForeignKey(r, parent)
}

func formatForeignKey(r catalog.Reference, parent string) string {
	out := "FOREIGN KEY (" + ColumnNames(r.Child, r.ChildOrdinals()) + ") REFERENCES " + parent + "(" + ColumnNames(r.Parent, r.ParentOrdinals()) + ")"
	if r.Key.OnUpdate != catalog.NoAction {
		out += " ON UPDATE " + string(r.Key.OnUpdate)
	}
	if r.Key.OnDelete != catalog.NoAction {
		out += " ON DELETE " + string(r.Key.OnDelete)
	}
	out += deferralClauses[r.Key.Deferral]
	if r.Key.NotValid {
		out += " NOT VALID"
	}
	return out
}

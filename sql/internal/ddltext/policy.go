package ddltext

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/sql/internal/querybind"
)

const (
	conditionFrom  = "SELECT FROM "
	conditionWhere = " WHERE ("
)

// ConditionQuery returns the query as which a policy of t stores a condition.
func ConditionQuery(t *catalog.Table, condition string) string {
	return conditionFrom + QuoteIdent(t.Schema) + "." + QuoteIdent(t.Name) + conditionWhere + condition + ")"
}

// FormatRowSecurity returns the statements that give a table its policies, and that enable them. Each
// condition names its numeric rules, unless they are Skein's.
func FormatRowSecurity(t *catalog.Table, relation func(catalog.TableID) *catalog.Table, object func(catalog.ObjectID) *catalog.Object) (statements []string) {
	return Printer{Catalog: querybind.StoredCatalog{Relation: relation, Object: object}}.rowSecurity(t)
}

func (p Printer) rowSecurity(t *catalog.Table) (statements []string) {
	security, table := t.RowSecurity.OrEmpty(), alteredName(t)
	if security.Enabled {
		statements = append(statements, "ALTER TABLE "+table+" ENABLE ROW LEVEL SECURITY")
	}
	if security.Forced {
		statements = append(statements, "ALTER TABLE "+table+" FORCE ROW LEVEL SECURITY")
	}
	condition := func(v *catalog.View) string {
		isTemporary := func(t *catalog.Table) bool { return t.Temporary != nil }
		text := conditionText(t, v, p.Catalog.Relation, p.Catalog.Object, isTemporary, func(*catalog.Object) bool { return false })
		rest, numerics := p, semantics.Skein.WithNumerics(v.NumericRules)
		if p.Reader != nil { // PostgreSQL's numeric rules have a comment of their own.
			rest.Reader = new(p.Reader.WithSemantics(p.Reader.Semantics() | numerics))
		}
		return "(" + semantics.Comment(numerics.Words(numerics)) + rest.query(text, v, nil) + ")"
	}
	for _, p := range security.Policies {
		name := QuoteIdent(p.Name) + " ON " + table
		text := "CREATE POLICY " + name
		if p.Restrictive {
			text += " AS RESTRICTIVE"
		}
		if p.Command != 0 {
			text += " FOR " + p.Command.String()
		}
		if !slices.Contains(p.Roles, privilege.Public) {
			roles := make([]string, len(p.Roles))
			for i, role := range p.Roles {
				roles[i] = QuoteIdent(privilege.Shown(role))
			}
			text += " TO " + strings.Join(roles, ", ")
		}
		if p.Using != nil {
			text += " USING " + condition(p.Using)
		}
		if p.Check != nil {
			text += " WITH CHECK " + condition(p.Check)
		}
		if statements = append(statements, text); p.Comment != "" {
			statements = append(statements, "COMMENT ON POLICY "+name+" IS "+sqllex.QuoteString(p.Comment))
		}
	}
	return statements
}

// PolicyCondition is the result of pg_get_expr for a condition of a policy of t.
func (p PostgreSQL) PolicyCondition(t *catalog.Table, v *catalog.View) string {
	text := conditionText(t, v, p.Relation, p.Object, p.bareIn(v), p.FindsObject)
	if !enclosed(text) && !slices.Contains([]string{"true", "false"}, text) {
		text = "(" + text + ")"
	}
	printer := p.printer()
	printer.dumps = p.reader == nil || p.reader.Semantics().Has(semantics.PostgresCatalog)
	if semantics.Marked(v.Query) == semantics.Skein && !mayComputeDecimals(v) && !strings.Contains(v.Query, "~") {
		return printer.commented(text, storedQuery(printer.Catalog, v, nil), semantics.Skein)
	}
	return printer.query(text, v, nil)
}

// mayComputeDecimals reports whether the numeric rules could matter to a condition. They do not if it has no
// number, no arithmetic, no cast, no call and no decimal column.
func mayComputeDecimals(v *catalog.View) bool {
	var before sqllex.Token
	lexer := sqllex.New(v.Query)
	for t := lexer.Next(); t.Kind != sqllex.EOF; before, t = t, lexer.Next() {
		call := t.Text == "(" && !slices.Contains([]string{"where", "and", "or", "not", "in", "exists", "(", "="}, strings.ToLower(before.Text))
		if call || t.Kind != sqllex.String && strings.ContainsAny(t.Text[:1], "0123456789+-*/%^:") || t.Kind != sqllex.String && len(t.Text) > 1 && t.Text[0] == '.' {
			return true
		}
	}
	return slices.ContainsFunc(v.Sources, func(s catalog.ViewSource) bool {
		return slices.ContainsFunc(s.Columns, func(c catalog.ViewColumn) bool { return strings.Contains(c.Type, "decimal") })
	})
}

// enclosed reports whether one pair of parentheses holds all of an expression.
func enclosed(text string) bool {
	depth, lexer := 0, sqllex.New(text)
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		switch t.Text {
		case "(":
			depth++
		case ")":
			depth--
		}
		if depth == 0 {
			return t.Text == ")" && t.End() == len(text)
		}
	}
	return false
}

// conditionText writes a condition of a policy of t with the current names. The functions whose names begin with bare
// report whether a name needs no schema.
func conditionText(t *catalog.Table, v *catalog.View, relation func(catalog.TableID) *catalog.Table, object func(catalog.ObjectID) *catalog.Object,
	bareRelation func(*catalog.Table) bool, bareObject func(*catalog.Object) bool,
) string {
	row := &v.Sources[0]
	start := row.Offset + nameLength(v.Query[row.Offset:]) + len(conditionWhere)
	refs := rowReferences(t, v)
	edits, inPlace := currentNames(t, v, v.Query[start:], refs, relation)
	var aliases []string // of the subqueries that restore the row's former column names, innermost first
	if !inPlace {
		edits, aliases = nil, []string{row.Name}
		// A subquery has no schema, and the table's name alone may be hidden.
		unused := catalog.DerivedName("policy", "row", func(name string) bool { return mentions(v.Query, name) || name == t.Name })
		for _, r := range refs {
			if r.parts > 2 {
				edits, aliases = append(edits, edit{r.at, r.length, unused + "." + QuoteIdent(r.was)}), []string{row.Name, unused}
			}
		}
	}
	current := edited(*v, slices.Concat(edits, objectEdits(v, object, bareObject), exactNames(t, v, refs, edits)))
	current.Sources = current.Sources[1:]
	text := currentQuery(current, relation, bareRelation)
	text = text[start : len(text)-1]
	var list []string
	for _, c := range row.Columns {
		if at := c.Ordinal(t); at >= 0 {
			list = append(list, QuoteIdent(t.Name)+"."+QuoteIdent(t.Columns[at].Name)+" AS "+QuoteIdent(c.Name))
		}
	}
	for _, alias := range aliases {
		text = "(SELECT " + text + " FROM (SELECT " + strings.Join(list, ", ") + ") AS " + QuoteIdent(alias) + ")"
	}
	return text
}

// rowReference is a name in a condition that means a column of the policy's table.
type rowReference struct {
	at, length int
	parts      int    // 1 without the table's name, and more than 2 with its schema
	was, now   string // the column's names
}

func rowReferences(t *catalog.Table, v *catalog.View) (refs []rowReference) {
	row := &v.Sources[0]
	for _, at := range v.RowColumns {
		names, ends := dottedNames(v.Query[at:])
		// The column's name may be followed by the fields of a struct.
		for i := min(len(names), 4) - 1; i >= 0; i-- {
			exact := names[i]
			if before := v.Query[:at+ends[i]]; semantics.Marked(v.Query).Has(semantics.PreserveNames) && !strings.HasSuffix(before, `"`) {
				exact = before[len(before)-len(exact):]
			}
			k := slices.IndexFunc(row.Columns, func(c catalog.ViewColumn) bool { return c.Name == exact })
			if k < 0 {
				k = slices.IndexFunc(row.Columns, func(c catalog.ViewColumn) bool { return c.Used() && strings.EqualFold(c.Name, names[i]) })
			}
			if k >= 0 && row.Columns[k].Ordinal(t) >= 0 && (i < 1 || names[i-1] == row.Name) && (i < 2 || names[i-2] == row.Schema) {
				refs = append(refs, rowReference{at, ends[i], i + 1, row.Columns[k].Name, t.Columns[row.Columns[k].Ordinal(t)].Name})
				break
			}
		}
	}
	return refs
}

// currentNames returns the edits that give the references their current names. It reports false if a new name could
// mean something else in the condition, or if the condition reads a changed row as a whole.
func currentNames(t *catalog.Table, v *catalog.View, condition string, refs []rowReference, relation func(catalog.TableID) *catalog.Table) (edits []edit, ok bool) {
	row, nested := &v.Sources[0], mentions(condition, "select") || mentions(condition, "from") || mentions(condition, "values")
	inSubquery := func(column string) bool {
		return mentions(condition, column) || slices.ContainsFunc(v.Sources[1:], func(s catalog.ViewSource) bool {
			other := relation(s.Table)
			return other != nil && other.Column(column) >= 0 || slices.ContainsFunc(s.Columns, func(c catalog.ViewColumn) bool { return strings.EqualFold(c.Name, column) })
		})
	}
	qualified := 0
	for _, r := range refs {
		text := QuoteIdent(r.now)
		switch {
		case r.parts == 1 && r.now == r.was:
			continue
		case nested && (r.parts == 1 && inSubquery(r.now) || r.parts > 1 && t.Name != row.Name && mentions(condition, t.Name)):
			return nil, false
		case r.parts > 2 && nested: // The schema may distinguish the table from another table with its name.
			text, qualified = QuoteIdent(t.Schema)+"."+QuoteIdent(t.Name)+"."+text, qualified+1
		case r.parts > 1:
			text, qualified = QuoteIdent(t.Name)+"."+text, qualified+1
		}
		edits = append(edits, edit{r.at, r.length, text})
	}
	changed := t.Name != row.Name || !slices.EqualFunc(row.Columns, t.Columns, func(a catalog.ViewColumn, b catalog.Column) bool { return a.Name == b.Name })
	whole := countMentions(condition, row.Name) > qualified && !slices.ContainsFunc(row.Columns, func(c catalog.ViewColumn) bool { return !c.Used() })
	return edits, !changed || !whole
}

// dottedNames returns the parts of the qualified name with which text begins, and where each ends.
func dottedNames(text string) (names []string, ends []int) {
	for lexer := sqllex.New(text); ; {
		part := lexer.Next()
		name := sqllex.SplitName(part.Text)
		if len(name) != 1 {
			return names, ends
		}
		if names, ends = append(names, name[0]), append(ends, part.End()); lexer.Next().Text != "." {
			return names, ends
		}
	}
}

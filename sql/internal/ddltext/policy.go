package ddltext

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/privilege"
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
	security, table := t.RowSecurity.OrEmpty(), QuoteIdent(t.Schema)+"."+QuoteIdent(t.Name)
	if t.Temporary != nil {
		table = QuoteIdent(t.Name)
	}
	if security.Enabled {
		statements = append(statements, "ALTER TABLE "+table+" ENABLE ROW LEVEL SECURITY")
	}
	if security.Forced {
		statements = append(statements, "ALTER TABLE "+table+" FORCE ROW LEVEL SECURITY")
	}
	condition := func(v *catalog.View) string {
		text := conditionText(t, v, relation, object, func(t *catalog.Table) bool { return t.Temporary != nil }, func(*catalog.Object) bool { return false })
		if v.NumericRules == catalog.PostgreSQLNumerics {
			text = rulesOpen + catalog.NumericRulesSetting + "=" + v.NumericRules.String() + rulesClose + " " + text
		}
		return "(" + text + ")"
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
	if !mayComputeDecimals(v) {
		return text
	}
	return withRules(querybind.Session{NumericRules: v.NumericRules}, text)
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

// conditionText writes a condition of a policy of t with the present names. The bare functions tell what needs no schema.
func conditionText(t *catalog.Table, v *catalog.View, relation func(catalog.TableID) *catalog.Table, object func(catalog.ObjectID) *catalog.Object,
	bareRelation func(*catalog.Table) bool, bareObject func(*catalog.Object) bool,
) string {
	row := &v.Sources[0]
	start := row.Offset + nameLength(v.Query[row.Offset:]) + len(conditionWhere)
	edits, inPlace := rowEdits(t, v, start, relation)
	current := edited(*v, append(edits, objectEdits(v, object, bareObject)...))
	current.Sources = current.Sources[1:]
	text := currentQuery(current, relation, bareRelation)
	if text = text[start : len(text)-1]; inPlace {
		return text
	}
	// A subquery gives the row the names that it had.
	var list []string
	for _, c := range row.Columns {
		if at := c.Ordinal(t); at >= 0 {
			list = append(list, QuoteIdent(t.Name)+"."+QuoteIdent(t.Columns[at].Name)+" AS "+QuoteIdent(c.Name))
		}
	}
	return "(SELECT " + text + " FROM (SELECT " + strings.Join(list, ", ") + ") AS " + QuoteIdent(row.Name) + ")"
}

// rowEdits gives the columns of t their present names in a condition that begins at an offset. It reports false
// if a new name could mean something else there, or if the condition reads a changed row as a whole. The edits then only
// remove the table's schema.
func rowEdits(t *catalog.Table, v *catalog.View, start int, relation func(catalog.TableID) *catalog.Table) (edits []edit, inPlace bool) {
	row, condition := &v.Sources[0], v.Query[start:]
	hasOwn := func(name string) bool { // A subquery may have a column or a table of that name.
		return mentions(condition, name) || slices.ContainsFunc(v.Sources[1:], func(s catalog.ViewSource) bool {
			other := relation(s.Table)
			return slices.ContainsFunc(s.Columns, func(c catalog.ViewColumn) bool { return strings.EqualFold(c.Name, name) }) || other != nil && other.Column(name) >= 0
		})
	}
	nested := mentions(condition, "select") || mentions(condition, "from") || mentions(condition, "lambda") || strings.Contains(condition, "->") || mentions(condition, "for")
	var unqualified []edit
	qualifiers, clash := 0, false
	for _, at := range v.RowColumns {
		names, ends := dottedNames(v.Query[at:])
		isColumn := func(i int) int {
			if i >= len(names) {
				return -1
			}
			if k := slices.IndexFunc(row.Columns, func(c catalog.ViewColumn) bool { return c.Name == names[i] }); k >= 0 {
				return k
			}
			return slices.IndexFunc(row.Columns, func(c catalog.ViewColumn) bool { return c.Used() && strings.EqualFold(c.Name, names[i]) })
		}
		last := 0 // the part that names the column
		for i := min(len(names)-1, 3); i > 0 && last == 0; i-- {
			if names[i-1] == row.Name && isColumn(i) >= 0 && (i == 1 || names[i-2] == row.Schema) {
				last = i
			}
		}
		k := isColumn(last)
		if k < 0 || row.Columns[k].Ordinal(t) < 0 {
			continue
		}
		was, now := row.Columns[k].Name, t.Columns[row.Columns[k].Ordinal(t)].Name
		text := QuoteIdent(now)
		if last > 0 {
			qualifiers++
			unqualified = append(unqualified, edit{at, ends[last], QuoteIdent(row.Name) + "." + QuoteIdent(was)})
			text, clash = QuoteIdent(t.Name)+"."+text, clash || t.Name != row.Name && nested && mentions(condition, t.Name)
			if last > 1 && t.Name == row.Name && nested { // The schema may tell it from another table of that name.
				text = QuoteIdent(t.Schema) + "." + text
			}
		} else if now == was {
			continue
		} else {
			clash = clash || nested && hasOwn(now)
		}
		edits = append(edits, edit{at, ends[last], text})
	}
	changed := t.Name != row.Name || !slices.EqualFunc(row.Columns, t.Columns, func(a catalog.ViewColumn, b catalog.Column) bool { return a.Name == b.Name })
	whole := !slices.ContainsFunc(row.Columns, func(c catalog.ViewColumn) bool { return !c.Used() }) && countMentions(condition, row.Name) > qualifiers &&
		!slices.ContainsFunc(row.Columns, func(c catalog.ViewColumn) bool { return c.Name == row.Name })
	if clash || changed && whole {
		return unqualified, false
	}
	return edits, true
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

// ViewOptions lists the options of a view that are set.
func ViewOptions(v *catalog.Table) (options []TableOption) {
	if v.View != nil && v.View.Barrier {
		options = append(options, TableOption{Name: "security_barrier", Value: "true"})
	}
	if v.View != nil && v.View.Invoker {
		options = append(options, TableOption{Name: "security_invoker", Value: "true"})
	}
	return options
}

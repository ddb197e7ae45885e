package catalog

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"skein/internal/base/sqllex"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// Stored SQL marks each string that is a constant of an enum type: an expression of a table casts it, and a query lists
// it in View.Objects. RENAME VALUE updates the marked strings. Any other string may be converted to the enum later, or
// be compared with a label, so it must not contain a renamed label.

// Relabeling is the change from one version of an enum type to another.
type Relabeling struct {
	was     *coltype.EnumType
	renamed map[string]string
}

// NewRelabeling returns the change from was to a version with the values now. It reports false if now lacks a value of
// was.
func NewRelabeling(was *coltype.EnumType, now []coltype.EnumValue) (Relabeling, bool) {
	renamed, ok := RenamedLabels(was.Values, now)
	return Relabeling{was, renamed}, ok
}

// Renames reports whether any label changes.
func (r Relabeling) Renames() bool { return len(r.renamed) > 0 }

// Expression returns an expression of a table with the new labels. what names its owner in an error.
func (r Relabeling) Expression(sql, what string) (string, *sqlstate.Error) {
	return r.rewrite(sql, what, nil, func(_ sqllex.Token, after []sqllex.Token) (marked, own bool) {
		if len(after) < 5 || after[0].Text != ":" || after[1].Text != ":" || after[3].Text != "." {
			return false, false
		}
		name := sqllex.SplitName(after[2].Text + "." + after[4].Text)
		return len(name) == 2 && name[0] != "pg_catalog", slices.Equal(name, []string{r.was.Schema, r.was.TypeName})
	})
}

// Default is Expression for the default of a column or a parameter. It leaves a constant to ColumnsWithEnum.
func (r Relabeling) Default(c *Column, what string) (string, *sqlstate.Error) {
	if _, constant := relabel(c.Default, nil); constant || c.Enum(ObjectID(r.was.Object)) == nil {
		return c.Default, nil
	}
	return r.Expression(c.Default, what)
}

// Function returns a function whose body and defaults have the new labels.
func (r Relabeling) Function(f Function, what string) (_ *Function, err *sqlstate.Error) {
	f.Params, f.Qualifiers = slices.Clone(f.Params), slices.Clone(f.Qualifiers)
	for i := range f.Params {
		f.Params[i].Default, err = r.Default(&f.Params[i], what)
		if err != nil {
			return nil, err
		}
	}
	body, err := r.query(f.Body, what, f.Qualifiers)
	f.Body = *body
	return &f, err
}

// View returns a definition whose query has the new labels.
func (r Relabeling) View(v View, what string) (*View, *sqlstate.Error) { return r.query(v, what, nil) }

// query is like View. It also adjusts further, a list of offsets into the query, in place.
func (r Relabeling) query(v View, what string, further []int) (_ *View, err *sqlstate.Error) {
	types := map[int]ObjectID{}
	v.Sources, v.Objects, v.RowColumns = slices.Clone(v.Sources), slices.Clone(v.Objects), slices.Clone(v.RowColumns)
	var offsets []*int
	v.Lakes = slices.Clone(v.Lakes)
	for i := range v.Lakes {
		offsets = append(offsets, &v.Lakes[i].Offset)
	}
	for i := range v.RowColumns {
		offsets = append(offsets, &v.RowColumns[i])
	}
	for i, use := range v.Objects {
		types[use.Offset], offsets = use.ID, append(offsets, &v.Objects[i].Offset)
	}
	for i := range v.Sources {
		offsets = append(offsets, &v.Sources[i].Offset)
	}
	for i := range further {
		offsets = append(offsets, &further[i])
	}
	v.Query, err = r.rewrite(v.Query, what, offsets, func(t sqllex.Token, _ []sqllex.Token) (marked, own bool) {
		return types[t.Start] != 0, types[t.Start] == ObjectID(r.was.Object)
	})
	return &v, err
}

// rewrite replaces the constants of the type, and adjusts the offsets that follow them. mark reports whether a string
// is a constant of any enum type, and whether it is a constant of the relabeled type.
func (r Relabeling) rewrite(sql, what string, offsets []*int, mark func(t sqllex.Token, after []sqllex.Token) (marked, own bool)) (string, *sqlstate.Error) {
	if !r.Renames() {
		return sql, nil
	}
	tokens, unmarked := tokensOf(sql), []byte(sql)
	for i, t := range slices.Backward(tokens) {
		text, plain := unquote(t.Text)
		if !plain || i > 0 && tokens[i-1].Text == "&" || i+1 < len(tokens) && tokens[i+1].Kind == sqllex.String {
			continue // Escapes and continued strings are not decoded.
		}
		marked, own := mark(t, tokens[i+1:])
		if own {
			text, marked = r.constant(text)
		}
		if !marked {
			continue
		}
		copy(unmarked[t.Start:], strings.Repeat(" ", len(t.Text)-1)+"0")
		quoted := sqllex.QuoteString(text)
		sql = sql[:t.Start] + quoted + sql[t.End():]
		for _, offset := range offsets {
			if *offset > t.Start {
				*offset += len(quoted) - len(t.Text)
			}
		}
	}
	for _, label := range slices.Sorted(maps.Keys(r.renamed)) {
		if mayContainLabel(string(unmarked), label) {
			return "", sqlstate.New(sqlstate.FeatureNotSupported, "label %q of type %s cannot become %q, because %s has a string that may spell it", label, qualifiedEnumName(r.was), r.renamed[label], what).
				WithDetail("Only constants of the enum type follow a rename.").
				WithHint("Drop that object, rename the label, and create the object again.")
		}
	}
	return sql, nil
}

// arrayElement matches an element in the text of an array that has no backslash.
var arrayElement = regexp.MustCompile(`"[^"]*"|[^{},"\s]([^{},"]*[^{},"\s])?`)

// constant renames the labels in the text of a value or an array. It reports false if it cannot read the text.
func (r Relabeling) constant(text string) (string, bool) {
	_, isLabel := r.was.Key([]byte(text))
	switch isArray := strings.HasPrefix(text, "{"); {
	case isLabel == isArray, isArray && strings.Contains(text, `\`):
		return text, false
	case isLabel:
		if label, ok := r.renamed[text]; ok {
			return label, true
		}
		return text, true
	}
	return arrayElement.ReplaceAllStringFunc(text, func(element string) string {
		if label, ok := r.renamed[strings.Trim(element, `"`)]; ok && !strings.EqualFold(element, "null") {
			return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(label) + `"`
		}
		return element
	}), true
}

// mayContainLabel reports whether a string in sql may be the label, or an array or a document that contains the label.
func mayContainLabel(sql, label string) bool {
	bare := strings.NewReplacer(`'`, "", `"`, "", `\`, "").Replace
	tokens := tokensOf(sql)
	for i, t := range tokens {
		if t.Kind != sqllex.String {
			continue
		}
		text, plain := unquote(t.Text)
		unicode := i > 0 && tokens[i-1].Text == "&"
		switch {
		// Escapes and continued strings are not decoded.
		case (unicode || !plain) && strings.ContainsAny(t.Text, "\\\n"), i > 0 && tokens[i-1].Kind == sqllex.String:
			return true
		case plain && text == label, (!plain || strings.ContainsAny(text, "{[(")) && strings.Contains(bare(t.Text), bare(label)):
			return true
		}
	}
	return false
}

// relabeled returns a copy of a table whose expressions have the new labels.
func (t *Table) relabeled(r Relabeling) (_ *Table, first *sqlstate.Error) {
	out := t.mapExpressions(func(what string, defaultOf *Column, sql string) string {
		var err *sqlstate.Error
		if what += " of " + t.QualifiedName(); defaultOf != nil {
			sql, err = r.Default(defaultOf, what)
		} else {
			sql, err = r.Expression(sql, what)
		}
		if first == nil {
			first = err
		}
		return sql
	})
	return out, first
}

// WithoutStaleLabels returns a copy of a table without the expressions that a Relabeling cannot update, and a
// description of each. A generated column keeps its values.
func (t *Table) WithoutStaleLabels(r Relabeling) (_ *Table, lost []string) {
	stale := func(what string, err *sqlstate.Error) bool {
		if err != nil {
			lost = append(lost, what)
		}
		return err != nil
	}
	out := *t
	out.Columns = slices.Clone(t.Columns)
	for i := range out.Columns {
		c := &out.Columns[i]
		if _, err := r.Default(c, ""); stale("the default of column "+QuoteIdent(c.Name), err) {
			c.SetDefault("")
		}
		if _, err := r.Expression(c.Generated, ""); stale("the expression of generated column "+QuoteIdent(c.Name), err) {
			c.Generated, c.Zone, c.Calls = "", "", nil
		}
	}
	out.Checks = slices.DeleteFunc(slices.Clone(t.Checks), func(check Check) bool {
		_, err := r.Expression(check.Expr, "")
		return stale("constraint "+QuoteIdent(check.Name), err)
	})
	out.Indexes = slices.DeleteFunc(slices.Clone(t.Indexes), func(x Index) bool {
		_, err := r.Expression(strings.Join(x.Parts, ", ")+", "+x.Where, "")
		return stale("index "+QuoteIdent(x.Name), err)
	})
	return &out, lost
}

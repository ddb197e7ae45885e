package catalog

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/sqllex"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// A column has a copy of its enum type. The SQL in a table's definition uses the names and labels of those copies, so a
// worker binds it without a catalog, and a stale descriptor stays consistent.

// EnumType returns the type that an object with an Enum defines.
func (o *Object) EnumType() *coltype.EnumType {
	return coltype.NewEnum(uint64(o.ID), o.Schema, o.Name, o.Enum.Values)
}

// EnumsOf returns the enum types of some columns, each once.
func EnumsOf(columns []Column) (types []*coltype.EnumType) {
	for i := range columns {
		for _, e := range coltype.Enums(columns[i].Type) {
			if !slices.ContainsFunc(types, func(known *coltype.EnumType) bool { return known.Object == e.Object }) {
				types = append(types, e)
			}
		}
	}
	return types
}

// Enum returns the column's copy of an enum type, or nil.
func (c *Column) Enum(id ObjectID) *coltype.EnumType {
	for _, e := range coltype.Enums(c.Type) {
		if e.Object == uint64(id) {
			return e
		}
	}
	return nil
}

// RenamedLabels maps each label of was to the label that the same value has in now, if the two differ. It reports false
// if now lacks a value.
func RenamedLabels(was, now []coltype.EnumValue) (renamed map[string]string, ok bool) {
	renamed = map[string]string{}
	for _, v := range was {
		at, found := slices.BinarySearchFunc(now, v.Key, func(v coltype.EnumValue, key string) int { return strings.Compare(v.Key, key) })
		if !found {
			return nil, false
		}
		if now[at].Label != v.Label {
			renamed[v.Label] = now[at].Label
		}
	}
	return renamed, true
}

// ColumnsWithEnum returns a copy of columns that has another version of an enum type. Constant
// defaults keep their values. Other SQL is not changed.
func ColumnsWithEnum(columns []Column, now *coltype.EnumType) []Column {
	columns = slices.Clone(columns)
	for i := range columns {
		c := &columns[i]
		was := c.Enum(ObjectID(now.Object))
		if was == nil {
			continue
		}
		renamed, _ := RenamedLabels(was.Values, now.Values)
		c.Default, _ = relabel(c.Default, renamed)
		c.Missing, _ = relabel(c.Missing, renamed)
		c.Type = coltype.MapEnums(c.Type, func(e *coltype.EnumType) arrow.DataType {
			if e.Object == now.Object {
				return now
			}
			return e
		})
	}
	return columns
}

// WithEnums returns the relation with the current versions of its enum types, or t itself if they are unchanged. It
// fails if a type has been dropped, or if an expression cannot be updated for a renamed label.
func (t *Table) WithEnums(object func(ObjectID) *Object) (_ *Table, err *sqlstate.Error) {
	out, names, relabeled := t, map[string]string{}, map[ObjectID]bool{}
	for i := range t.Columns {
		for _, was := range coltype.Enums(t.Columns[i].Type) {
			o := object(ObjectID(was.Object))
			if o == nil || o.Enum == nil {
				return nil, sqlstate.New(sqlstate.UndefinedObject, "type %s of column %q was dropped", TypeName(was), t.Columns[i].Name)
			}
			if o.Schema == was.Schema && o.Name == was.TypeName && slices.Equal(o.Enum.Values, was.Values) {
				continue
			}
			r, ok := NewRelabeling(was, o.Enum.Values)
			if !ok {
				return nil, sqlstate.New(sqlstate.ObjectNotInState, "%s lacks values that column %q may have", o, t.Columns[i].Name)
			}
			if !relabeled[o.ID] {
				if out, err = out.relabeled(r); err != nil {
					return nil, err
				}
			}
			out.Columns[i] = ColumnsWithEnum(out.Columns[i:i+1], o.EnumType())[0]
			names[qualifiedEnumName(was)], relabeled[o.ID] = o.QualifiedName(), true
		}
	}
	if out == t {
		return t, nil
	}
	return out.WithTypeNames(names), nil
}

// WithTypeNames returns a copy of a table whose expressions cast to other types. names maps qualified names.
func (t *Table) WithTypeNames(names map[string]string) *Table {
	return t.mapExpressions(func(_ string, _ *Column, sql string) string { return RenameTypes(sql, names) })
}

// mapExpressions returns a copy of a table in which f has replaced the SQL of each expression. defaultOf is nil unless
// the expression is a column's default.
func (t *Table) mapExpressions(f func(what string, defaultOf *Column, sql string) string) *Table {
	out := *t
	out.Columns, out.Checks, out.Indexes = slices.Clone(t.Columns), slices.Clone(t.Checks), slices.Clone(t.Indexes)
	for i := range out.Columns {
		c := &out.Columns[i]
		c.Default = f("the default of column "+QuoteIdent(c.Name), c, c.Default)
		c.Generated = f("generated column "+QuoteIdent(c.Name), nil, c.Generated)
	}
	for i, check := range out.Checks {
		out.Checks[i].Expr = f("constraint "+QuoteIdent(check.Name), nil, check.Expr)
	}
	for i, x := range out.Indexes {
		out.Indexes[i], _ = x.Rewritten(func(sql string) (string, error) { return f("index "+QuoteIdent(x.Name), nil, sql), nil })
	}
	return &out
}

// relabel renames the labels in a constant default of an enum or an array of enums. It reports
// false for other SQL, which it returns as it is.
func relabel(sql string, renamed map[string]string) (_ string, constant bool) {
	out := sql
	for _, t := range slices.Backward(tokensOf(sql)) {
		text, plain := unquote(t.Text)
		if label, ok := renamed[text]; ok && plain {
			out = out[:t.Start] + sqllex.QuoteString(label) + out[t.End():]
		} else if !plain && !slices.Contains([]string{"array", "null", "text", "[", "]", ",", ":"}, t.Text) {
			return sql, false
		}
	}
	return out, true
}

// RenameTypes replaces qualified names of types in the casts of an expression.
func RenameTypes(sql string, names map[string]string) string {
	tokens := tokensOf(sql)
	for i := len(tokens) - 3; i > 0; i-- {
		if before := tokens[i-1].Text; tokens[i+1].Text != "." || before != ":" && !strings.EqualFold(before, "as") {
			continue
		}
		if parts := sqllex.SplitName(tokens[i].Text + "." + tokens[i+2].Text); len(parts) == 2 {
			if name, ok := names[sqllex.QuoteIfNeeded(parts[0])+"."+sqllex.QuoteIfNeeded(parts[1])]; ok {
				sql = sql[:tokens[i].Start] + name + sql[tokens[i+2].End():]
			}
		}
	}
	return sql
}

func tokensOf(sql string) (tokens []sqllex.Token) {
	lexer := sqllex.New(sql)
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		tokens = append(tokens, t)
	}
	return tokens
}

// unquote reverses sqllex.QuoteString, and reports false for any other token.
func unquote(token string) (text string, ok bool) {
	text = strings.ReplaceAll(strings.TrimSuffix(strings.TrimPrefix(token, "'"), "'"), "''", "'")
	return text, sqllex.QuoteString(text) == token
}

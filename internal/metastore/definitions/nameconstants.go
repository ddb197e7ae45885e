package definitions

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/metastore/tableset"
)

// Stored SQL refers to relations and objects by their ids, except in constants such as nextval('shop.ids') and
// 'shop.items'::regclass. Those are looked up for each statement, so the rename of a schema must rewrite them.

// schemaChange is the old and the new name of a schema.
type schemaChange struct{ from, to string }

// rewriteConstants updates the constants of all views, policies and functions, and the copies of those functions.
func rewriteConstants(s *Set, c schemaChange) {
	for _, t := range slices.Concat(s.tables.ActiveList(), s.tables.ViewList()) {
		for _, k := range []kindID{relationKind, policyKind} {
			for _, r := range s.kinds[k].(readerKind).readers(&scope{ids: []uint64{uint64(t.ID)}}) {
				if r.View, _ = c.inQuery(r.View); r.View != nil {
					updateReaders(s, r)
				}
			}
		}
	}
	for _, stored := range slices.Collect(s.objects.byID.All()) {
		if o := c.inFunction(stored.Object); o != stored.Object {
			o.Revision++
			s.objects.put(o)
			rewriteCopies(s, c, o.ID)
		}
	}
	for _, dropped := range s.tables.Retired() { // UNDROP TABLE discards a default whose copy differs from its function.
		if dropped.Public().CanUndrop() && dropped.Table.Callers() != nil {
			s.tables.Amend(dropped, func(r *tableset.Record) { r.Table = r.Table.MapCalls(c.inFunction) })
		}
	}
}

// rewriteCopies updates the tables and domains that call a function.
func rewriteCopies(s *Set, c schemaChange, function catalog.ObjectID) {
	for _, id := range tablesCalling(s, function) {
		s.tables.Amend(s.tables.Stored(id), func(r *tableset.Record) {
			r.Table = r.Table.MapCalls(c.inFunction)
			r.Table.Version = s.Counters.Version
		})
	}
	var domains []*catalog.Object
	for _, d := range s.objects.domainsUsing(function) {
		d = d.WithDomainTable(d.DomainTable().MapCalls(c.inFunction))
		d.Revision++
		domains = append(domains, d)
	}
	storeDomains(s, domains)
}

// inFunction returns a changed copy of a function, or the object itself if nothing changes.
func (c schemaChange) inFunction(o *catalog.Object) *catalog.Object {
	if o.Function == nil {
		return o
	}
	body, moved := c.inQuery(&o.Function.Body)
	if body == nil {
		return o
	}
	out, f := *o, *o.Function
	out.Function, f.Body, f.Qualifiers = &f, *body, slices.Clone(f.Qualifiers)
	for i, offset := range f.Qualifiers {
		f.Qualifiers[i] = moved(offset)
	}
	return &out
}

// inQuery returns a changed copy of a query, and the function that maps its offsets. It returns nil if nothing changes.
func (c schemaChange) inQuery(v *catalog.View) (_ *catalog.View, moved func(offset int) int) {
	growth := map[int]int{} // by the offset of a constant
	out, tokens := *v, []sqllex.Token{}
	for lexer := sqllex.New(v.Query); len(tokens) == 0 || tokens[len(tokens)-1].Kind != sqllex.EOF; {
		tokens = append(tokens, lexer.Next())
	}
	for i, t := range slices.Backward(tokens) {
		if text, ok := c.inConstant(tokens, i); ok {
			out.Query, growth[t.Start] = out.Query[:t.Start]+text+out.Query[t.End():], len(text)-len(t.Text)
		}
	}
	if len(growth) == 0 {
		return nil, nil
	}
	moved = func(offset int) int {
		shift := 0
		for at, bytes := range growth {
			if at < offset {
				shift += bytes
			}
		}
		return offset + shift
	}
	out.Sources, out.Objects, out.Lakes, out.RowColumns = slices.Clone(v.Sources), slices.Clone(v.Objects), slices.Clone(v.Lakes), slices.Clone(v.RowColumns)
	for i := range out.Sources {
		out.Sources[i].Offset = moved(out.Sources[i].Offset)
	}
	for i := range out.Objects {
		out.Objects[i].Offset = moved(out.Objects[i].Offset)
	}
	for i := range out.Lakes {
		out.Lakes[i].Offset = moved(out.Lakes[i].Offset)
	}
	for i := range out.RowColumns {
		out.RowColumns[i] = moved(out.RowColumns[i])
	}
	return &out, moved
}

// inConstant returns the new text of a token, or false unless it is a constant that names the schema or one of its members.
func (c schemaChange) inConstant(tokens []sqllex.Token, at int) (string, bool) {
	word := func(distance int) string {
		if i := at + distance; i >= 0 && i < len(tokens) {
			return strings.ToLower(tokens[i].Text)
		}
		return ""
	}
	text, ok := constantValue(tokens[at])
	if !ok {
		return "", false
	}
	castTo := ""
	if word(1) == "as" {
		castTo = word(2)
	} else if word(1) == ":" && word(3) == "pg_catalog" {
		castTo = word(5)
	} else if word(1) == ":" {
		castTo = word(3)
	} else {
		castTo = word(-1) // as in regclass 'shop.items'
	}
	isArgument := word(-1) == "(" && slices.Contains(takeRelations, word(-2))
	isMember := isArgument || slices.Contains([]string{"regclass", "regtype", "regproc"}, castTo)
	parts := sqllex.SplitName(text)
	if isMember && len(parts) == 3 { // The first part is the database.
		parts = parts[1:]
	}
	switch {
	case isMember && len(parts) == 2 && parts[0] == c.from:
		return sqllex.QuoteString(sqllex.QuoteIfNeeded(c.to) + "." + sqllex.QuoteIfNeeded(parts[1])), true
	case castTo == "regnamespace" && slices.Equal(parts, []string{c.from}):
		return sqllex.QuoteString(sqllex.QuoteIfNeeded(c.to)), true
	}
	return "", false
}

// takeRelations are the functions whose first argument is a regclass.
var takeRelations = []string{"nextval", "currval", "setval", "pg_relation_size", "pg_table_size", "pg_indexes_size", "pg_total_relation_size"}

// constantValue returns the value of a string constant that has no escapes with a backslash.
func constantValue(t sqllex.Token) (string, bool) {
	if t.Kind != sqllex.String {
		return "", false
	}
	quoted := t.Text
	if rest, isDollar := strings.CutPrefix(quoted, "$"); isDollar {
		tag, body, _ := strings.Cut(rest, "$")
		return strings.CutSuffix(body, "$"+tag+"$")
	}
	if (quoted[0] == 'e' || quoted[0] == 'E') && !strings.Contains(quoted, `\`) {
		quoted = quoted[1:]
	}
	text := strings.ReplaceAll(strings.TrimSuffix(strings.TrimPrefix(quoted, "'"), "'"), "''", "'")
	return text, sqllex.QuoteString(text) == quoted
}

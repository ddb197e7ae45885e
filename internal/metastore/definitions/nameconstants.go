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
	text := strings.ReplaceAll(strings.TrimSuffix(strings.TrimPrefix(tokens[at].Text, "'"), "'"), "''", "'")
	if tokens[at].Kind != sqllex.String || sqllex.QuoteString(text) != tokens[at].Text {
		return "", false
	}
	castTo := ""
	if word(1) == "as" {
		castTo = word(2)
	} else if word(1) == ":" && word(3) == "pg_catalog" {
		castTo = word(5)
	} else if word(1) == ":" {
		castTo = word(3)
	}
	isSequence := word(-1) == "(" && slices.Contains([]string{"nextval", "currval", "setval"}, word(-2))
	isMember := isSequence || slices.Contains([]string{"regclass", "regtype", "regproc"}, castTo)
	switch parts := sqllex.SplitName(text); {
	case isMember && len(parts) == 2 && parts[0] == c.from:
		return sqllex.QuoteString(sqllex.QuoteIfNeeded(c.to) + "." + sqllex.QuoteIfNeeded(parts[1])), true
	case castTo == "regnamespace" && slices.Equal(parts, []string{c.from}):
		return sqllex.QuoteString(sqllex.QuoteIfNeeded(c.to)), true
	}
	return "", false
}

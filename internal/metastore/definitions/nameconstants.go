package definitions

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/metastore"
	"skein/internal/metastore/tableset"
	"skein/internal/proto/staging"
)

// Stored SQL refers to relations and objects by their ids, except in constants such as nextval('shop.ids') and
// 'shop.items'::regclass. Those are looked up for each statement, so the rename of a schema must rewrite them.

// nameChange is the rename of a schema, which moves its sequences.
type nameChange struct {
	from, to string // the names of the schema
	// sequences has the new names by the former ones. A sequence is also there without its schema, if no other had its name.
	sequences map[tableset.Name]tableset.Name
	// path is the schema of unqualified names, or "" if that depends on the session.
	path string
}

// movedSequences returns the change that some sequences have gone through. was has their former definitions.
func movedSequences(s *Set, was []*metastore.SequenceState) nameChange {
	c := nameChange{sequences: map[tableset.Name]tableset.Name{}}
	moved := map[catalog.SequenceID]bool{}
	for _, old := range was {
		now := s.sequences.byID.Get(old.ID)
		if now == nil || now.QualifiedName() == old.QualifiedName() || old.Temporary != nil || staging.IsSchema(old.Schema) {
			continue
		}
		to := tableset.Name{Schema: now.Schema, Name: now.Name}
		c.sequences[tableset.Name{Schema: old.Schema, Name: old.Name}], c.sequences[tableset.Name{Name: old.Name}] = to, to
		moved[old.ID] = true
	}
	if len(moved) == 0 {
		return c
	}
	for q := range s.sequences.byID.All() {
		if !moved[q.ID] && q.Temporary == nil && !staging.IsSchema(q.Schema) {
			delete(c.sequences, tableset.Name{Name: q.Name})
		}
	}
	return c
}

// rewriteConstants updates the constants of all views, policies and functions, and the copies of those functions.
func rewriteConstants(s *Set, c nameChange) {
	for _, t := range slices.Concat(s.tables.ActiveList(), s.tables.ViewList()) {
		for _, k := range []kindID{relationKind, policyKind} {
			for _, r := range s.kinds[k].(readerKind).readers(&scope{ids: []uint64{uint64(t.ID)}}) {
				r.View, _ = c.inQuery(r.View)
				if r.View != nil {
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
func rewriteCopies(s *Set, c nameChange, function catalog.ObjectID) {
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

// inFunction returns a changed copy of a function, or the object itself if nothing changes. As in PostgreSQL, a quoted
// body keeps its names.
func (c nameChange) inFunction(o *catalog.Object) *catalog.Object {
	if o.Function == nil || o.Function.Quoted || o.Function.Unresolved {
		return o
	}
	c.path = o.Function.SequenceSchema()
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
func (c nameChange) inQuery(v *catalog.View) (_ *catalog.View, moved func(offset int) int) {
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

// inConstant returns the new text of a token, or false unless it is a constant with one of the former names.
func (c nameChange) inConstant(tokens []sqllex.Token, at int) (string, bool) {
	text, ok := constantValue(tokens[at])
	if !ok {
		return "", false
	}
	kind, parts := constantType(tokens, at), sqllex.SplitName(text)
	if kind == "regnamespace" && slices.Equal(parts, []string{c.from}) {
		return sqllex.QuoteString(sqllex.QuoteIfNeeded(c.to)), true
	}
	if !slices.Contains([]string{"regclass", "regtype", "regproc"}, kind) || len(parts) == 0 || len(parts) > 3 {
		return "", false
	}
	name := tableset.Name{Schema: c.path, Name: parts[len(parts)-1]}
	if len(parts) > 1 { // A third part is the database.
		name.Schema = parts[len(parts)-2]
	}
	now, isSequence := c.sequences[name]
	switch {
	case isSequence && kind == "regclass":
	case len(parts) > 1 && name.Schema == c.from:
		now = tableset.Name{Schema: c.to, Name: name.Name}
	default:
		return "", false
	}
	return sqllex.QuoteString(sqllex.QuoteIfNeeded(now.Schema) + "." + sqllex.QuoteIfNeeded(now.Name)), true
}

// constantType returns the word that names the type of a string constant, if the tokens around it have one.
func constantType(tokens []sqllex.Token, at int) string {
	word := func(i int) string {
		if i < 0 || i >= len(tokens) {
			return ""
		}
		return strings.ToLower(strings.Trim(tokens[i].Text, `"`))
	}
	typeAt := func(i int) string {
		if word(i) == "pg_catalog" {
			i += 2
		}
		return word(i)
	}
	for before, after := at-1, at+1; ; before, after = before-1, after+1 {
		isFirstArgument := word(before) == "(" && (word(after) == ")" || word(after) == ",")
		isCall := sqllex.IsPlain(word(before-1)) && !sqllex.IsRestricted(word(before-1))
		switch {
		case strings.HasPrefix(word(before), "reg"): // as in regclass 'shop.items'
			return word(before)
		case word(after) == ":":
			return typeAt(after + 2)
		case word(after) == "as" && word(before-1) == "cast":
			return typeAt(after + 1)
		case isFirstArgument && slices.Contains(takeRelations, word(before-1)):
			return "regclass"
		case word(before) != "(" || word(after) != ")" || isCall: // The constant is not just in parentheses.
			return ""
		}
	}
}

// takeRelations are the functions whose first argument is a regclass.
var takeRelations = []string{
	"nextval", "currval", "setval", "pg_sequence_last_value", "pg_relation_size", "pg_table_size", "pg_indexes_size", "pg_total_relation_size",
}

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

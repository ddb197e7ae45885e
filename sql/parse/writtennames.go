package parse

import (
	"math"
	"slices"
	"sort"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/internal/base/sqllex"
)

// WithWrittenNames returns the statement with the case in which it writes the names that it gives to columns and
// struct fields. The grammar has folded them. References to columns stay folded.
func (s *Statement) WithWrittenNames() *Statement {
	if s.Respelled() || len(s.foldedNames()) == 0 {
		return s
	}
	out := s.WithTree(proto.CloneOf(s.Tree))
	for name, written := range out.foldedNames() {
		*name = written
	}
	out.foldedTree = s.Tree
	return out
}

// Respelled reports whether WithWrittenNames has changed a name.
func (s *Statement) Respelled() bool { return s.foldedTree != nil }

// Folded returns a node of the statement's tree as it was before WithWrittenNames.
func (s *Statement) Folded(n *pgquery.Node) *pgquery.Node {
	if !s.Respelled() {
		return n
	}
	nodes, original := FindAll[*pgquery.Node](s.Tree), FindAll[*pgquery.Node](s.foldedTree)
	if at := slices.Index(nodes, n); at >= 0 && len(nodes) == len(original) {
		return original[at]
	}
	return n
}

// Spellings returns the ways in which the statement writes a name of its tree. If the name is a part of the dotted name at
// location, only that place counts. Otherwise a quoted use counts before the others. The location may be -1.
func (s *Statement) Spellings(name string, location int32) (found []string) {
	if written := s.SpellingAt(name, location); written != "" {
		return []string{written}
	}
	lexer := sqllex.New(s.Text[s.Start:s.End])
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		switch {
		case nameOf(t) != name:
		case t.Kind == sqllex.QuotedName:
			return []string{name}
		case !slices.Contains(found, t.Text):
			found = append(found, t.Text)
		}
	}
	return found
}

// SpellingAt returns a part of the dotted name at location as it is written, without quotes. It returns "" if no part has the name.
func (s *Statement) SpellingAt(name string, location int32) (written string) {
	lexer := sqllex.New(s.Source(location, math.MaxInt32))
	for more := location >= 0; more; more = lexer.Next().Text == "." {
		if t := lexer.Next(); nameOf(t) == name {
			if t.Kind == sqllex.QuotedName { // The dialect may have added the quotes.
				original := sqllex.New(s.Text[s.Offset(location+int32(t.Start)):])
				t = original.Next()
			}
			if written = name; t.Kind == sqllex.Word && nameOf(t) == name {
				written = t.Text
			}
		}
	}
	return written
}

// nameFinder finds the tokens of names, most of which have no location in the tree.
type nameFinder struct {
	*Statement
	tokens  []sqllex.Token   // of the statement, as the grammar saw it
	closing map[int]int      // the index of the bracket that closes each opening one
	lists   map[string][]int // the indexes of the opening brackets that follow each name
	folded  map[*string]string
}

// foldedNames returns the strings of the tree that WithWrittenNames changes, with their new values.
func (s *Statement) foldedNames() map[*string]string {
	f := &nameFinder{Statement: s, folded: map[*string]string{}}
	for _, m := range FindAll[proto.Message](s.Tree) {
		switch n := m.(type) {
		case *pgquery.SelectStmt:
			f.aliases(n.TargetList)
		case interface{ GetReturningList() []*pgquery.Node }:
			f.aliases(n.GetReturningList())
		case *pgquery.ColumnDef:
			f.at(&n.Colname, n.Location)
		case *pgquery.JsonTableColumn:
			f.at(&n.Name, n.Location)
		case *pgquery.CommonTableExpr:
			f.list(n.Ctename, n.Aliascolnames, n.Location)
		case *pgquery.ViewStmt:
			f.list(n.View.Relname, n.Aliases, n.View.Location)
		case *pgquery.IntoClause:
			f.list(n.Rel.Relname, n.ColNames, n.Rel.Location)
		case interface{ GetAlias() *pgquery.Alias }:
			if alias := n.GetAlias(); len(alias.GetColnames()) > 0 {
				f.list(alias.Aliasname, alias.Colnames, lastLocation(m))
			}
		case *pgquery.RenameStmt:
			if n.RenameType == pgquery.ObjectType_OBJECT_COLUMN {
				f.scan()
				f.note(&n.Newname, f.tokens[len(f.tokens)-1])
			}
		case *pgquery.FuncCall:
			for _, arg := range n.Args {
				if field := arg.GetNamedArgExpr(); field != nil && n.Funcname[len(n.Funcname)-1].GetString_().GetSval() == "struct_pack" {
					f.at(&field.Name, field.Location)
				}
			}
		case *pgquery.TypeName: // The dialect has turned the fields of a STRUCT into casts of strings.
			for _, modifier := range n.Typmods {
				if field := modifier.GetTypeCast().GetArg().GetAConst(); field.GetSval() != nil {
					f.at(&field.GetSval().Sval, field.Location)
				}
			}
		}
	}
	return f.folded
}

func lastLocation(tree proto.Message) (last int32) {
	type located interface {
		proto.Message
		GetLocation() int32
	}
	for _, m := range FindAll[located](tree) {
		last = max(last, m.GetLocation())
	}
	return last
}

// scan reads the tokens, once.
func (f *nameFinder) scan() {
	if f.closing != nil {
		return
	}
	f.closing, f.lists = map[int]int{}, map[string][]int{}
	var open []int
	from := sort.Search(len(f.rewritten.SQL), func(i int) bool { return f.rewritten.Original(i) >= f.Start })
	lexer := sqllex.New(f.rewritten.SQL[from:])
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		t.Start += from
		switch at := len(f.tokens); {
		case t.Text == ";" && f.rewritten.Original(t.Start) >= f.End:
			return
		case t.Text == "(" || t.Text == "[":
			if open = append(open, at); at > 0 {
				owner := nameOf(f.tokens[at-1])
				f.lists[owner] = append(f.lists[owner], at)
			}
		case (t.Text == ")" || t.Text == "]") && len(open) > 0:
			f.closing[open[len(open)-1]], open = at, open[:len(open)-1]
		}
		f.tokens = append(f.tokens, t)
	}
}

// index returns the first token at or after a location.
func (f *nameFinder) index(location int32) int {
	f.scan()
	return sort.Search(len(f.tokens), func(i int) bool { return f.tokens[i].Start >= int(location) })
}

// note records the spelling of a token, if the token is the name without quotes and has capitals.
func (f *nameFinder) note(name *string, t sqllex.Token) {
	if t.Kind == sqllex.Word && t.Text != *name && nameOf(t) == *name {
		f.folded[name] = t.Text
	}
}

// at finds a name that has a location.
func (f *nameFinder) at(name *string, location int32) {
	lexer := sqllex.New(f.Text[f.Offset(location):])
	f.note(name, lexer.Next())
}

// list finds the first "owner (name, ...)" after a location.
func (f *nameFinder) list(owner string, names []*pgquery.Node, location int32) {
	if len(names) == 0 {
		return
	}
	from := f.index(location)
	first, _ := slices.BinarySearch(f.lists[owner], from)
	for _, open := range f.lists[owner][first:] {
		if f.closing[open] == open+2*len(names) {
			for i, n := range names {
				f.note(&n.GetString_().Sval, f.tokens[open+1+2*i])
			}
			return
		}
	}
}

// afterTargets are the tokens that end an entry of a select list.
var afterTargets = strings.Fields(", ) ; from into where group having window order limit offset fetch for union intersect except on returning")

// aliases finds the aliases of a select list. Each is the last token of its entry with that name.
func (f *nameFinder) aliases(targets []*pgquery.Node) {
	for _, n := range targets {
		target := n.GetResTarget()
		if target.GetName() == "" {
			continue
		}
		var alias sqllex.Token
		for i, before := f.index(target.Location), ""; i < len(f.tokens); i = max(i, f.closing[i]) + 1 {
			t := f.tokens[i]
			word := strings.ToLower(t.Text)
			if slices.Contains(afterTargets, word) && before != "as" && before != "." &&
				!slices.Contains([]string{"distinct from", "within group"}, before+" "+word) {
				break
			}
			if nameOf(t) == target.Name {
				if alias = t; before == "as" {
					break
				}
			}
			before = word
		}
		f.note(&target.Name, alias)
	}
}

package parse

import (
	"sort"
	"strings"

	"skein/internal/base/sqllex"
)

// Description is what a statement asks about a table or query. PostgreSQL's grammar
// has no such statements.
type Description int

const (
	// Nothing is what all other statements ask.
	Nothing Description = iota
	// Columns is DESCRIBE and SHOW COLUMNS. The tree is a REINDEX TABLE of the table,
	// or the query.
	Columns
	// Definition is SHOW CREATE TABLE. The tree is a REINDEX TABLE of the table.
	Definition
)

// opening is how a statement begins.
type opening struct {
	offset    int    // behind the semicolon before it
	word      string // the first one, in lower case
	describes Description
	replaces  bool // CREATE OR REPLACE TABLE
}

// begin looks at how the statement that starts here begins. Of one that describes a
// table the grammar sees REINDEX TABLE instead, since that takes one name and nothing
// else: what is wrong behind it is then a syntax error in its place.
func (s *scanner) begin(offset int) {
	ahead := s.lexer
	var last sqllex.Token
	next := func() string {
		last = ahead.Next()
		return strings.ToLower(last.Text)
	}
	o := opening{offset: offset, word: next()}
	e := edit{from: last.Start, to: last.End(), text: "REINDEX TABLE"}
	switch o.word {
	case "describe", "desc":
		o.describes = Columns
		switch next() {
		case "table":
			e.to = last.End()
		case "select", "values", "with", "(":
			e.text = " "
		}
	case "create", "explain":
		o.replaces = s.hideOrReplace()
	case "show":
		switch next() + " " + next() {
		case "columns from":
			o.describes = Columns
		case "create table", "create view":
			o.describes = Definition
		}
		e.to = last.End()
	}
	if o.describes != Nothing {
		s.edits = append(s.edits, e)
	}
	s.openings = append(s.openings, o)
}

// opening is that of the statement around an offset.
func (s *scanner) opening(at int) opening {
	after := sort.Search(len(s.openings), func(i int) bool { return s.openings[i].offset > at })
	return s.openings[after-1]
}

// hint says what to write instead of a statement that other systems have.
func (o opening) hint() string {
	switch o.word {
	case "pragma":
		return "SHOW ALL lists the settings, SET changes one, DESCRIBE shows the columns of a table."
	case "show":
		return "SHOW takes TABLES, VIEWS, SCHEMAS, DATABASES, COLUMNS FROM t, CREATE TABLE t, ALL or a setting."
	case "summarize":
		return "skein.columns has statistics of each column."
	case "use":
		return "SET search_path = s makes s the schema where names are looked for."
	}
	return ""
}

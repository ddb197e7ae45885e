package parse

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/errtext"
	"skein/internal/base/sqllex"
	"skein/sql/internal/dialect"
	"skein/sqlstate"
)

// Statement is one parsed statement. It is immutable and may be shared.
type Statement struct {
	// Tree is the statement's node in PostgreSQL's syntax tree. Locations in
	// it are meaningful to Position only.
	Tree *pgquery.Node
	// Describes is set if the statement describes the table or query in Tree instead of running it.
	Describes Description
	// ReplacesTable says that the CREATE TABLE in Tree was written with OR REPLACE.
	ReplacesTable bool
	// Verb names the statement if Tree is only a stand-in for it.
	Verb Verb
	// Text is the whole request that the statement came from.
	Text string
	// Start and End are the byte offsets of the statement in Text, without its semicolon.
	Start, End int
	// Parameterized says that the request has a placeholder or a $n parameter.
	Parameterized bool

	rewritten  dialect.Rewritten     // what the grammar saw
	columns    bool                  // the request may call COLUMNS
	stored     bool                  // the text comes from the catalog
	foldedTree *pgquery.Node         // the tree before WithWrittenNames, if that has changed it
	keywords   []dialect.BareKeyword // of the request
	joins      []keywordJoin
	names      []sqllex.Token // the keywords that had to become names, in order
	runs       []run          // of a long request
}

// WithTree returns a copy for a statement that is part of this one.
func (s *Statement) WithTree(tree *pgquery.Node) *Statement {
	part := *s
	part.Tree = tree
	return &part
}

// Position converts a location of the tree to a 1-based character of Text; a
// negative location is unknown and yields 0.
func (s *Statement) Position(location int32) int {
	if location < 0 {
		return 0
	}
	return characters(s.Text, s.Offset(location))
}

// Offset converts a location of the tree to a byte offset in Text.
func (s *Statement) Offset(location int32) int {
	if location >= inRun {
		return int(location % inRun)
	}
	return min(s.rewritten.Original(max(int(location), 0)), len(s.Text))
}

// Source is the statement's SQL between two locations of the tree, with
// placeholders numbered. In a statement of more than MaxTextBytes, long
// strings and lists may be shortened.
func (s *Statement) Source(from, to int32) string {
	if from >= inRun {
		return s.Text[s.Offset(from):max(s.Offset(from), min(s.Offset(to), len(s.Text)))]
	}
	lo := min(max(int(from), 0), len(s.rewritten.SQL))
	hi := min(max(int(to), lo), len(s.rewritten.SQL))
	return s.rewritten.SQL[lo:hi]
}

// Parse splits text into statements and parses them. A text of only white space and comments has none. Errors are
// *sqlstate.Error: SyntaxError with the position and the unexpected token, ProgramLimitExceeded for a text that is too
// large or too deeply nested, and InvalidByteSequence for invalid UTF-8.
//
// The tree of a statement of more than MaxTextBytes may lack elements of its lists. See Statement.Pieces.
func Parse(text string) ([]*Statement, error) {
	return parseText(context.Background(), text, options{placeholders: true})
}

// Stored is Parse for the query of a view, a function or a policy. See ForStorage.
func Stored(text string) ([]*Statement, error) {
	return parseText(context.Background(), text, options{placeholders: true, stored: true})
}

// IsStored reports whether the statement comes from Stored.
func (s *Statement) IsStored() bool { return s.stored }

// WithoutPlaceholders is Parse for a text in which `?` is always an operator, as in PostgreSQL.
func WithoutPlaceholders(text string) ([]*Statement, error) {
	return parseText(context.Background(), text, options{})
}

// parseShort parses a text that the grammar can read as it is.
func parseShort(text string, o options) ([]*Statement, error) {
	s, err := scan(text, o.placeholders)
	if err != nil {
		return nil, err
	}
	if err := s.checkPlaceholders(); err != nil {
		return nil, err
	}
	s.stored = o.stored
	return s.withKeywordNames()
}

// statements parses the text with the edits that are known so far.
func (s *scanner) statements() ([]*Statement, error) {
	if s.bareWords && !s.stored {
		return s.withBareKeywords()
	}
	return s.parse(nil)
}

// parse runs the grammar on the text, in which the given words are keywords.
func (s *scanner) parse(keywords []dialect.BareKeyword) ([]*Statement, error) {
	text, rewritten := s.text, s.rewrite(keywords...)
	parse := guardedParse
	if s.longNames {
		parse = parseLongNames
	}
	tree, message, position, err := parse(rewritten.SQL)
	plain := rewritten.SQL
	if message != "" {
		rewritten = s.withDialect(rewritten)
	}
	extended := rewritten.SQL != plain
	if extended { // A string may have become a long name.
		tree, message, position, err = parseLongNames(rewritten.SQL)
	}
	if message != "" {
		if position == 0 {
			return nil, refusal(message)
		}
		at, edit := rewritten.Trace(byteOffset(rewritten.SQL, position))
		hint := ""
		if extended || s.asOf || s.operators || s.opening(at).Form == dialect.Undrop {
			message, hint = s.asWritten(message, at, edit)
		}
		return nil, refusal(message).At(characters(text, at)).WithHint("%s", cmp.Or(s.opening(at).hint(), hint, dialect.Alternative(text, at)))
	}
	if err != nil {
		return nil, err
	}
	reshaped := extended && strings.Contains(rewritten.SQL, "SELECT DEFAULT") // see Marker
	columns := s.columns || extended && strings.Contains(rewritten.SQL, "COLUMNS(")
	statements := make([]*Statement, 0, len(tree.Stmts))
	for _, raw := range tree.Stmts {
		if s.database {
			stripDatabase(raw.ProtoReflect())
		}
		end := len(text)
		if raw.StmtLen > 0 {
			end = rewritten.Original(int(raw.StmtLocation + raw.StmtLen))
		}
		form := s.opening(rewritten.Original(int(raw.StmtLocation))).Form
		statements = append(statements, &Statement{
			Tree: raw.Stmt, Describes: descriptions[form], ReplacesTable: form == dialect.ReplaceTable, Verb: verbs[form],
			Text: text, rewritten: rewritten, columns: columns, stored: s.stored, keywords: keywords,
			Start: rewritten.Original(int(raw.StmtLocation)), End: end, Parameterized: s.numbered || len(s.placeholders) > 0,
		})
		if s.asOf {
			statements[len(statements)-1].resolveAsOfJoins()
		}
		if s.operators {
			statements[len(statements)-1].restoreOperators()
		}
		if s.bareWords {
			statements[len(statements)-1].resolveSemiJoins()
		}
		if last := statements[len(statements)-1]; extended && last.NeedsNewerParser() {
			last.restoreGlobs()
			last.resolvePositionalJoins()
		}
		if reshaped {
			statements[len(statements)-1].reshape()
		}
	}
	return statements, nil
}

// WarmUp loads the parser, so that the first statement does not wait for that.
// In a build without cgo, loading takes seconds until the user's cache has the machine code.
func WarmUp() {
	_, _, _, _ = guardedParse("SELECT 1") // The first statement reports a failure.
}

// refusal converts an error message of the grammar to an error with a SQLSTATE.
func refusal(message string) *sqlstate.Error {
	code := sqlstate.SyntaxError
	if errtext.IsInvalidByteSequence(message) {
		code = sqlstate.InvalidByteSequence
	}
	return sqlstate.New(code, "%s", message)
}

// guardedParse turns a crash of the parser into an error of this statement. The cause may be a WebAssembly trap or
// protobuf's depth limit.
func guardedParse(text string) (tree *pgquery.ParseResult, message string, position int, err error) {
	defer func() {
		if r := recover(); r != nil {
			tree, message, position = nil, "", 0
			err = tooComplex(fmt.Errorf("the parser failed: %v", r))
		}
	}()
	tree, message, position, err = parseTree(text)
	if err != nil {
		err = tooComplex(err)
	}
	return tree, message, position, err
}

func tooComplex(cause error) error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the statement is too complex to parse: %w", cause).
		WithHint("Split it into simpler statements.")
}

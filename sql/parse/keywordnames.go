package parse

import (
	"errors"
	"slices"
	"sort"
	"strings"

	"skein/internal/base/sqllex"
	"skein/sql/internal/dialect"
	"skein/sqlstate"
)

// valueKeywords are the functions without parentheses. PostgreSQL reserves these words, and DuckDB does not.
var valueKeywords = strings.Fields(`current_catalog current_date current_role current_schema current_time current_timestamp
	current_user localtime localtimestamp session_user system_user user`)

// maxNameRounds bounds how often one request is parsed again, because a further keyword has become a name.
const maxNameRounds = 100

// IsValueKeyword reports whether a token is a function without parentheses, such as user or current_date.
func IsValueKeyword(t sqllex.Token) bool {
	return t.Kind == sqllex.Word && slices.Contains(valueKeywords, lower(t))
}

// withKeywordNames parses the text. If the grammar fails at a value keyword, as in CREATE TABLE t (user text), it quotes
// that word and tries again. The binder decides whether the session allows such a name.
func (s *scanner) withKeywordNames() ([]*Statement, error) {
	var names []sqllex.Token
	statements, err := s.statements()
	for round := 0; err != nil; round++ {
		at := syntaxErrorOffset(s.text, err)
		refused := s.refusedKeywords(at)
		if refused == nil || round == maxNameRounds {
			return nil, err
		}
		for _, t := range refused {
			s.edits = append(s.edits, dialect.Edit{From: t.Start, To: t.End(), Text: sqllex.QuoteName(lower(t))})
		}
		before := err
		if statements, err = s.statements(); err != nil && syntaxErrorOffset(s.text, err) <= at {
			return nil, before
		}
		names = append(names, refused...)
	}
	slices.SortFunc(names, func(a, b sqllex.Token) int { return a.Start - b.Start })
	from := func(offset int) int {
		return sort.Search(len(names), func(i int) bool { return names[i].Start >= offset })
	}
	for _, stmt := range statements {
		stmt.names = names[from(stmt.Start):from(stmt.End)]
	}
	return statements, nil
}

// syntaxErrorOffset returns the byte offset of a syntax error, or -1.
func syntaxErrorOffset(text string, err error) int {
	if cause, ok := errors.AsType[*sqlstate.Error](err); ok && cause.Code == sqlstate.SyntaxError && cause.Position > 0 {
		return byteOffset(text, cause.Position)
	}
	return -1
}

// refusedKeywords returns the value keyword that has caused a syntax error at an offset, or nil. It adds that keyword
// of each later statement with the same beginning, so that a script of many alike statements needs one round.
func (s *scanner) refusedKeywords(at int) (found []sqllex.Token) {
	if at < 0 {
		return nil
	}
	var keyword, before sqllex.Token
	lexer := sqllex.New(s.text)
	for keyword = lexer.Next(); keyword.Kind != sqllex.EOF && keyword.Start < at; keyword = lexer.Next() {
		before = keyword
	}
	end := keyword.End()
	if keyword.Text == "." || keyword.Text == "[" {
		keyword = before
	}
	if !IsValueKeyword(keyword) {
		return nil
	}
	start := s.opening(keyword.Start).offset
	beginning := strings.TrimLeft(s.text[start:end], " \t\r\n")
	for _, o := range s.openings {
		text := strings.TrimLeft(s.text[o.offset:], " \t\r\n")
		if o.offset < start || !strings.HasPrefix(text, beginning) {
			continue
		}
		same := keyword
		same.Start = len(s.text) - len(text) + len(beginning) - (end - keyword.Start)
		if same.End() == len(s.text) || !sqllex.IsWordPart(s.text[same.End()]) {
			found = append(found, same)
		}
	}
	return found
}

// quotesKeyword reports whether an edit at an offset has only quoted a word that the client wrote.
func (s *Statement) quotesKeyword(at int, edit *dialect.Edit) bool {
	i, found := slices.BinarySearchFunc(s.names, at, func(t sqllex.Token, at int) int { return t.Start - at })
	return found && edit.Text == sqllex.QuoteName(lower(s.names[i]))
}

// KeywordNames returns the value keywords that stand where the grammar needs a name, in lower case and by their offsets.
func (s *Statement) KeywordNames() map[int]string {
	if len(s.names) == 0 {
		return nil
	}
	names := make(map[int]string, len(s.names))
	for _, t := range s.names {
		names[t.Start] = lower(t)
	}
	return names
}

// FirstKeywordName returns the first of KeywordNames as it is written, and its position. The word is "" if there is none.
func (s *Statement) FirstKeywordName() (word string, position int) {
	if len(s.names) == 0 {
		return "", 0
	}
	return s.names[0].Text, characters(s.Text, s.names[0].Start)
}

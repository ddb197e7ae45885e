// Package sqllex finds the tokens of SQL text by the rules of PostgreSQL's lexer.
//
// The server uses it to find placeholders and to check limits before parsing.
// The client uses it to split scripts. The lexer accepts any text, because the
// parser reports the errors: an unclosed string or comment ends with the text.
package sqllex

import "strings"

// Kind classifies a token.
type Kind uint8

// The kinds of tokens.
const (
	EOF         Kind = iota
	Word             // a keyword or an unquoted identifier
	QuotedName       // "name"
	String           // 'text', E'text' or $tag$text$tag$
	Number           // a numeric constant without a sign
	Parameter        // $1
	Operator         // a run of operator characters
	Punctuation      // any other single byte
)

// Token is one token of a text.
type Token struct {
	Kind  Kind
	Start int    // byte offset in the text
	Text  string // as written, with quotes
}

// End returns the byte offset that follows the token.
func (t Token) End() int { return t.Start + len(t.Text) }

// Lexer returns the tokens of a text in order. Copy a Lexer to look ahead.
type Lexer struct {
	text string
	pos  int
}

// New returns a Lexer at the start of text.
func New(text string) Lexer { return Lexer{text: text} }

// NewAt returns a Lexer at a byte offset of text, which must not be within a token or a comment.
func NewAt(text string, offset int) Lexer { return Lexer{text: text, pos: offset} }

// UnclosedComment returns the offset of the block comment in which a text of white space and comments ends, or -1.
func UnclosedComment(blank string) int {
	for s := New(blank); s.pos < len(blank); {
		switch rest := blank[s.pos:]; {
		case strings.HasPrefix(rest, "--"):
			s.skipLine()
		case !strings.HasPrefix(rest, "/*"):
			s.pos++
		case !s.skipComment():
			return len(blank) - len(rest)
		}
	}
	return -1
}

// Next skips white space and comments and returns the next token. At the end
// of the text it returns an empty token of kind EOF.
func (s *Lexer) Next() Token {
	for s.pos < len(s.text) {
		switch rest := s.text[s.pos:]; {
		case isSpace(rest[0]):
			s.pos++
		case strings.HasPrefix(rest, "--"):
			s.skipLine()
		case strings.HasPrefix(rest, "/*"):
			s.skipComment()
		default:
			start := s.pos
			kind := s.token()
			return Token{Kind: kind, Start: start, Text: s.text[start:s.pos]}
		}
	}
	return Token{Kind: EOF, Start: len(s.text)}
}

// token consumes the token that starts at the current position.
func (s *Lexer) token() Kind {
	switch c := s.text[s.pos]; {
	case c == '\'':
		s.skipString(false)
		return String
	case c == '"':
		s.skipQuoted('"')
		return QuotedName
	case c == '$':
		return s.dollar()
	case isWordStart(c):
		return s.word()
	case isDigit(c):
		s.number()
		return Number
	case isOperator(c):
		s.operator()
		return Operator
	}
	s.pos++
	return Punctuation
}

func (s *Lexer) skipLine() {
	if i := strings.IndexAny(s.text[s.pos:], "\n\r"); i >= 0 {
		s.pos += i
		return
	}
	s.pos = len(s.text)
}

// skipComment skips a block comment; they nest. It reports whether the comment is closed.
func (s *Lexer) skipComment() bool {
	s.pos += 2
	open := 1
	for open > 0 && s.pos < len(s.text) {
		switch {
		case strings.HasPrefix(s.text[s.pos:], "/*"):
			open++
			s.pos += 2
		case strings.HasPrefix(s.text[s.pos:], "*/"):
			open--
			s.pos += 2
		default:
			s.pos++
		}
	}
	return open == 0
}

// skipQuoted skips to the closing quote, which a doubled one does not close.
func (s *Lexer) skipQuoted(quote byte) {
	s.pos++
	for s.pos < len(s.text) {
		plain := strings.IndexByte(s.text[s.pos:], quote)
		if plain < 0 {
			s.pos = len(s.text)
			return
		}
		s.pos += plain
		if s.pos+1 < len(s.text) && s.text[s.pos+1] == quote {
			s.pos += 2
			continue
		}
		s.pos++
		return
	}
}

// skipString skips a string constant; in an escape string a backslash takes
// the next character, also in its continuations on later lines.
func (s *Lexer) skipString(escapes bool) {
	if !escapes {
		s.skipQuoted('\'')
		return
	}
	for {
		s.pos++
		for s.pos < len(s.text) && s.text[s.pos] != '\'' {
			if s.text[s.pos] == '\\' {
				s.pos++
			}
			s.pos++
		}
		s.pos = min(s.pos+1, len(s.text))
		next := s.pos
		newline := false
		for next < len(s.text) && isSpace(s.text[next]) {
			newline = newline || s.text[next] == '\n' || s.text[next] == '\r'
			next++
		}
		if next >= len(s.text) || s.text[next] != '\'' || (!newline && next != s.pos) {
			return
		}
		s.pos = next
	}
}

// dollar consumes a $n parameter or a dollar-quoted string.
func (s *Lexer) dollar() Kind {
	rest := s.text[s.pos+1:]
	if rest != "" && isDigit(rest[0]) {
		s.pos++
		for s.pos < len(s.text) && isDigit(s.text[s.pos]) {
			s.pos++
		}
		return Parameter
	}
	tag := 0
	for tag < len(rest) && IsWordPart(rest[tag]) && rest[tag] != '$' && (tag > 0 || isWordStart(rest[tag])) {
		tag++
	}
	if tag >= len(rest) || rest[tag] != '$' {
		s.pos++
		return Punctuation
	}
	quote := s.text[s.pos : s.pos+tag+2]
	s.pos += len(quote)
	if i := strings.Index(s.text[s.pos:], quote); i >= 0 {
		s.pos += i + len(quote)
	} else {
		s.pos = len(s.text)
	}
	return String
}

// number consumes a numeric constant. A sign is not part of it, but one after
// an exponent's e is.
func (s *Lexer) number() {
	for s.pos < len(s.text) {
		c := s.text[s.pos]
		exponent := (c == '+' || c == '-') && (s.text[s.pos-1] == 'e' || s.text[s.pos-1] == 'E')
		if !IsWordPart(c) && c != '.' && !exponent {
			return
		}
		s.pos++
	}
}

// word consumes a keyword or identifier, or a string constant with a prefix.
func (s *Lexer) word() Kind {
	start := s.pos
	for s.pos < len(s.text) && IsWordPart(s.text[s.pos]) {
		s.pos++
	}
	word := s.text[start:s.pos]
	if s.pos < len(s.text) && s.text[s.pos] == '\'' && len(word) == 1 {
		s.skipString(word == "e" || word == "E")
		return String
	}
	return Word
}

// operator consumes a run of operator characters. A comment ends the run.
func (s *Lexer) operator() {
	for s.pos < len(s.text) && isOperator(s.text[s.pos]) {
		if rest := s.text[s.pos:]; strings.HasPrefix(rest, "--") || strings.HasPrefix(rest, "/*") {
			break
		}
		s.pos++
	}
}

func isSpace(c byte) bool {
	return c == ' ' || c == '\t' || c == '\n' || c == '\r' || c == '\f' || c == '\v'
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func isWordStart(c byte) bool {
	return c == '_' || c >= 0x80 || (c|0x20 >= 'a' && c|0x20 <= 'z')
}

// IsWordPart reports whether c can continue a keyword or an identifier.
func IsWordPart(c byte) bool { return isWordStart(c) || isDigit(c) || c == '$' }

func isOperator(c byte) bool { return strings.IndexByte("~!@#^&|`?+-*/%<>=", c) >= 0 }

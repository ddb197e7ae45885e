package jsonpath

import (
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"skein/internal/base/jsondoc"
	"skein/sqlstate"
)

// The bounds of a path. They also bound the recursion of the parser and the evaluator.
const (
	maxTokens      = 1 << 14
	maxNumberBytes = 1 << 18 // of all numbers, without exponents
)

type tokenKind uint8

const (
	endToken tokenKind = iota
	symbolToken
	wordToken
	stringToken
	variableToken
	integerToken
	decimalToken
)

// lexer holds the current token. After the first error, it stays at endToken.
type lexer struct {
	source      string
	start, at   int // the token's offsets
	kind        tokenKind
	text        string // without quotes and escapes; a number is in normal form
	tokens      int
	numberBytes int
	err         error
}

const (
	symbols = "?%$.[]{}()|&!=<>@#,*:-+/"
	blanks  = " \t\n\r\f"
	digits  = `\d(?:_?\d)*`
)

var (
	radixNumber   = regexp.MustCompile(`^0(?i:x[\da-f](?:_?[\da-f])*|o[0-7](?:_?[0-7])*|b[01](?:_?[01])*)`)
	decimalNumber = regexp.MustCompile(`^(?:(?:0|` + digits + `)(?:\.(?:` + digits + `)?)?|\.` + digits + `)(?:[eE][-+]?` + digits + `)?`)
	codeEscape    = regexp.MustCompile(`^\\(?:x[[:xdigit:]]{2}|u[[:xdigit:]]{4}|u\{[[:xdigit:]]{1,6}\})`)
)

func (l *lexer) abort(err error) {
	if l.err == nil {
		l.err = err
	}
	l.kind, l.text, l.at = endToken, "", len(l.source)
}

func (l *lexer) fail(code sqlstate.Code, problem string) {
	if l.err == nil {
		l.abort(sqlstate.New(code, "invalid jsonpath %.100q: %s at its character %d", l.source, problem, utf8.RuneCountInString(l.source[:l.start])+1))
	}
}

// advance reads the next token, and returns the text of the current one.
func (l *lexer) advance() (previous string) {
	previous = l.text
	l.skipBlanks()
	rest := l.source[l.at:]
	switch l.tokens++; {
	case rest == "":
		l.kind, l.text = endToken, ""
	case l.tokens > maxTokens:
		l.fail(sqlstate.ProgramLimitExceeded, "it exceeds "+strconv.Itoa(maxTokens)+" tokens")
	case isDigit(rest[0]) || len(rest) > 1 && rest[0] == '.' && isDigit(rest[1]):
		l.number(rest)
	case rest[0] == '"':
		l.name(stringToken)
	case len(rest) > 1 && rest[0] == '$' && (rest[1] == '"' || inWord(rest[1])):
		l.at++
		l.name(variableToken)
	case inWord(rest[0]):
		l.name(wordToken)
	default:
		l.kind, l.text = symbolToken, rest[:1]
		switch pair := rest[:min(2, len(rest))]; pair {
		case "&&", "||", "**", "<=", ">=", "==", "!=":
			l.text = pair
		case "<>":
			l.text = "!="
		}
		l.at += len(l.text)
	}
	return previous
}

func (l *lexer) skipBlanks() {
	for {
		rest := strings.TrimLeft(l.source[l.at:], blanks)
		l.at = len(l.source) - len(rest)
		l.start = l.at
		if !strings.HasPrefix(rest, "/*") {
			return
		}
		if end := strings.Index(rest[2:], "*/"); end >= 0 {
			l.at += end + len("/**/")
		} else {
			l.fail(sqlstate.SyntaxError, "unterminated comment")
		}
	}
}

func isDigit(c byte) bool { return c-'0' < 10 }
func inWord(c byte) bool  { return strings.IndexByte(symbols+blanks+`"`, c) < 0 }

func (l *lexer) number(rest string) {
	written, text := radixNumber.FindString(rest), ""
	l.kind = integerToken
	if written == "" {
		written = decimalNumber.FindString(rest)
		if text = written; strings.ContainsAny(text, ".eE") {
			l.kind = decimalToken
		}
	} else if len(written) <= maxNumberBytes {
		n, _ := new(big.Int).SetString(written, 0)
		text = n.String()
	}
	l.at += len(written)
	if l.at < len(l.source) && inWord(l.source[l.at]) {
		l.fail(sqlstate.SyntaxError, "trailing junk after the number")
		return
	}
	normal, err := normalNumber(new(jsondoc.Parser), nil, []byte(text))
	l.text = string(normal)
	l.numberBytes += max(len(normal), len(written))
	if l.numberBytes > maxNumberBytes {
		l.fail(sqlstate.ProgramLimitExceeded, "too many digits")
	} else if err != nil {
		l.abort(err)
	}
}

// name reads a word or a quoted string.
func (l *lexer) name(kind tokenKind) {
	quoted := l.source[l.at] == '"'
	if quoted {
		l.at++
	}
	var text []byte
	for l.at < len(l.source) && (inWord(l.source[l.at]) || quoted && l.source[l.at] != '"') {
		if c := l.source[l.at]; c == '\\' {
			text = l.escape(text)
		} else {
			text, l.at = append(text, c), l.at+1
		}
	}
	if l.err != nil || quoted && l.at == len(l.source) {
		l.fail(sqlstate.SyntaxError, "unterminated string")
		return
	}
	l.kind, l.text = kind, string(text)
	if quoted {
		l.at++
	}
}

func (l *lexer) escape(text []byte) []byte {
	r := l.codePoint()
	switch {
	case utf16.IsSurrogate(r):
		if r = utf16.DecodeRune(r, l.codePoint()); r == utf8.RuneError {
			l.fail(sqlstate.InvalidText, "unpaired Unicode surrogate in the string")
		}
	case r == 0:
		l.fail(untranslatableCharacter, `\u0000 in the string`)
	case r > utf8.MaxRune, r < 0 && (l.at+1 == len(l.source) || l.source[l.at+1] == 'u' || l.source[l.at+1] == 'x'):
		l.fail(sqlstate.SyntaxError, "invalid escape in the string")
	case r < 0:
		c := l.source[l.at+1]
		if i := strings.IndexByte("bfnrtv", c); i >= 0 {
			c = "\b\f\n\r\t\v"[i]
		}
		l.at += 2
		return append(text, c)
	}
	return utf8.AppendRune(text, r)
}

// codePoint reads a numeric escape. It returns -1 if there is none.
func (l *lexer) codePoint() rune {
	rest := l.source[l.at:]
	mayBeNumeric := strings.HasPrefix(rest, `\u`) || strings.HasPrefix(rest, `\x`)
	if !mayBeNumeric {
		return -1 // A failed match and its parse error would allocate, for each of a long string's escapes.
	}
	escape := codeEscape.FindString(rest)
	n, err := strconv.ParseInt(strings.Trim(escape, `\xu{}`), 16, 32)
	l.at += len(escape)
	if err != nil {
		return -1
	}
	return rune(n)
}

package parse

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"skein/internal/base/sqllex"
	"skein/sql/internal/dialect"
	"skein/sqlstate"
)

// MaxRequestBytes bounds the size of one request's SQL text.
const MaxRequestBytes = 64 << 20

// MaxParams is the highest parameter number, as in PostgreSQL's protocol.
const MaxParams = 65535

// maxNesting bounds an upper estimate of the depth of the syntax tree, in nodes. The smallest stack involved, that of
// WebAssembly, can hold a deeper tree.
const maxNesting = 1400

// A bracket counts as several levels, because a subquery inside it takes several.
const bracketLevels = 4

// scanner walks SQL text token by token, with the token boundaries of PostgreSQL's lexer. It finds what must be
// rewritten for the grammar, and bounds the nesting before the grammar runs.
type scanner struct {
	text         string
	lexer        sqllex.Lexer
	splitter     sqllex.Splitter
	openings     []opening // in order
	edits        []dialect.Edit
	placeholders []int // offsets of the lone `?`s, which are among the edits
	numbered     bool  // the text has a $n parameter
	database     bool  // the text may name the database
	longNames    bool  // the text has a name of more than MaxNameBytes
	asOf         bool  // the text has the word ASOF
	bareWords    bool  // the text has the word SEMI, ANTI or QUALIFY
	stored       bool  // the text comes from the catalog
	literal      bool  // no `?` is a placeholder
	columns      bool  // the text may call COLUMNS
	operators    bool  // the text has one of DuckDB's operators
	operands     operands
	frames       []frame
	depth        int
}

// frame is one open bracket or CASE. chain counts the tokens since the last separator that may each add a level to the
// tree. joins counts the joins of the current query.
type frame struct {
	kind   byte
	chain  int
	joins  int
	unions unionChain
}

const caseFrame = 'C'

// checkText checks the size and the encoding of a request.
func checkText(text string) error {
	if len(text) > MaxRequestBytes {
		return sqlstate.New(sqlstate.ProgramLimitExceeded,
			"the statement has %d bytes, the limit is %d", len(text), MaxRequestBytes).
			WithHint("Split it, or load the data with COPY or ingest.")
	}
	if !utf8.ValidString(text) {
		return sqlstate.New(sqlstate.InvalidByteSequence, "the statement is not valid UTF-8")
	}
	if i := strings.IndexByte(text, 0); i >= 0 {
		return sqlstate.New(sqlstate.InvalidByteSequence, "the statement contains a NUL character").
			At(characters(text, i))
	}
	return nil
}

func tooDeep(text string, at int) error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the statement is nested too deeply").
		At(characters(text, at)).
		WithHint("Simplify the expression, or split the statement.")
}

// scan checks the limits on text and finds its statements and placeholders.
func scan(text string, placeholders bool) (*scanner, error) {
	if err := checkText(text); err != nil {
		return nil, err
	}
	s := &scanner{text: text, lexer: sqllex.New(text), frames: []frame{{}}, literal: !placeholders}
	s.begin(0)
	for t := s.lexer.Next(); t.Kind != sqllex.EOF; t = s.lexer.Next() {
		s.splitter.Ends(t)
		s.token(t)
		s.operands.add(t)
		s.database = s.database || isDatabase(t)
		if len(t.Text) > MaxNameBytes {
			if err := s.longName(t); err != nil {
				return nil, err
			}
		}
		if s.depth > maxNesting {
			return nil, tooDeep(text, t.Start)
		}
	}
	if s.asOf {
		s.edits = append(s.edits, dialect.AsOfJoins(text, s.placeholders)...)
	}
	return s, nil
}

// longName checks a long token, in case it is a name.
func (s *scanner) longName(t sqllex.Token) error {
	n, limit := len(nameOf(t)), maxLongName
	if strings.EqualFold(s.text[max(t.Start-2, 0):t.Start], "u&") { // Only the grammar reads its escapes.
		limit = MaxNameBytes
	}
	if n > limit {
		return sqlstate.New(sqlstate.NameTooLong, "a name has %d bytes, the limit is %d", n, limit).
			At(characters(s.text, t.Start)).
			WithHint("Give it a shorter name.")
	}
	s.longNames = s.longNames || n > MaxNameBytes
	return nil
}

// token records the nesting and the parameters that one token adds.
func (s *scanner) token(t sqllex.Token) {
	switch t.Kind {
	case sqllex.Word:
		s.keyword(strings.ToLower(t.Text), t)
	case sqllex.QuotedName:
		s.link()
	case sqllex.Parameter:
		s.numbered = s.numbered || !s.splitter.InFunction() // A function has its own parameters.
	case sqllex.Operator:
		s.operator(t.Text, t.Start)
	case sqllex.Punctuation:
		s.punctuation(t)
	}
}

// keyword accounts for a word in the nesting estimate.
func (s *scanner) keyword(word string, t sqllex.Token) {
	top := &s.frames[len(s.frames)-1]
	switch word {
	case "and", "or":
		s.separate()
	case "when", "then", "else":
		if top.kind == caseFrame {
			s.separate()
		}
	case "case":
		s.open(caseFrame)
	case "end":
		s.close(caseFrame)
	case "union", "except", "intersect":
		s.setOperator(word, t)
	case "order", "limit", "offset", "fetch", "for": // brackets would change what these apply to
		top.unions.branches = 0
		s.link()
	case "pivot", "unpivot": // becomes a join
		s.link()
		ahead := s.lexer
		if next := lower(ahead.Next()); next == "(" || next == "include" || next == "exclude" {
			top.joins += 2
			s.depth += 2
		}
	case "by":
		s.link()
		if last := lower(s.operands.last); last == "union" || last == "all" || last == "distinct" {
			top.unions.branches = 0 // BY NAME is not associative with a union by position.
		}
	case "columns":
		ahead := s.lexer
		s.columns = s.columns || ahead.Next().Text == "("
		s.link()
	case "semi", "anti", "qualify":
		s.bareWords = true
		s.link()
	case "asof":
		s.asOf = true
		s.link()
	case "join":
		s.separate()
		top.joins += 2
		s.depth += 2
	default:
		s.link()
	}
}

// operator treats a `?` in a run of operator characters as a placeholder if the rest of the run consists of standard
// SQL operators. "=?" contains a placeholder, but "?|" and "@?" do not.
func (s *scanner) operator(run string, start int) {
	s.link()
	if !strings.Contains(run, "?") {
		s.dialectOperator(run, start)
		return
	}
	if s.literal || run == "?" && s.isExistsOperator() {
		return
	}
	parts := strings.Split(run, "?")
	for i, part := range parts {
		inner := i > 0 && i < len(parts)-1
		if (part == "" && inner) || !plainOperator(part) {
			return
		}
	}
	for i, part := range parts {
		s.dialectOperator(part, start)
		if start += len(part) + 1; i < len(parts)-1 {
			s.placeholders = append(s.placeholders, start-1)
			s.edits = append(s.edits, dialect.Edit{From: start - 1, To: start, Text: "$" + strconv.Itoa(len(s.placeholders))})
		}
	}
}

// dialectOperator rewrites operator characters if they are one of DuckDB's operators.
func (s *scanner) dialectOperator(run string, start int) {
	if e, ok := dialect.Operator(run, start); ok {
		s.edits, s.operators = append(s.edits, e), true
	}
}

// plainOperator reports whether an operator may be written next to a placeholder without a space.
func plainOperator(op string) bool {
	switch op {
	case "", "=", "<>", "!=", "<", "<=", ">", ">=", "+", "-", "*", "/", "%", "^", "||", "=>",
		"=-", "<-", ">-", "<=-", ">=-", "+-", "*-", "/-", "%-", "->", "->>", "#>", "#>>", "#-", "@>", "<@":
		return true
	}
	_, ok := dialect.Operator(op, 0)
	return ok
}

func (s *scanner) punctuation(t sqllex.Token) {
	switch c := t.Text[0]; c {
	case '(', '[', '{':
		s.open(c)
	case ')':
		s.close('(')
	case ']':
		s.close('[')
	case '}':
		s.close('{')
	case ',':
		s.separate()
	case ';':
		s.frames = append(s.frames[:0], frame{})
		s.depth = 0
		s.begin(t.End())
	case ':':
		s.link()
	}
}

// link counts a token that may add a level of the tree above the preceding operand.
func (s *scanner) link() {
	s.frames[len(s.frames)-1].chain++
	s.depth++
}

// separate resets the count of link for the innermost bracket.
func (s *scanner) separate() {
	top := &s.frames[len(s.frames)-1]
	s.depth -= top.chain
	top.chain = 0
}

func (s *scanner) open(kind byte) {
	s.frames = append(s.frames, frame{kind: kind})
	s.depth += bracketLevels
}

// close leaves the innermost bracket if it is of this kind. An unmatched one
// is left open: the grammar refuses it anyway.
func (s *scanner) close(kind byte) {
	last := len(s.frames) - 1
	if last == 0 || s.frames[last].kind != kind {
		return
	}
	s.depth -= bracketLevels + s.frames[last].chain + s.frames[last].joins + s.frames[last].unions.levels
	s.frames = s.frames[:last]
	s.link()
}

// rewrite applies the edits that every text needs, and the edits of the given keywords.
func (s *scanner) rewrite(keywords ...dialect.BareKeyword) dialect.Rewritten {
	edits := slices.Clip(s.edits)
	for _, w := range keywords {
		edits = append(edits, w.Edit)
	}
	return dialect.Rewritten{SQL: s.text}.Apply(edits)
}

// characters is the 1-based character position of a byte offset.
func characters(text string, at int) int {
	return utf8.RuneCountInString(text[:min(max(at, 0), len(text))]) + 1
}

// byteOffset is the byte offset of a 1-based character position.
func byteOffset(text string, position int) int {
	at := 0
	for ; position > 1 && at < len(text); position-- {
		_, size := utf8.DecodeRuneInString(text[at:])
		at += size
	}
	return at
}

package parse

import (
	"context"
	"slices"
	"strings"

	"skein/internal/base/sqllex"
)

const (
	// minRunTokens is the size from which a run is omitted from a skeleton.
	minRunTokens = 256
	// A piece ends with the element at which it reaches one of these sizes. No element of a run has more tokens.
	pieceTokens = 1 << 14
	pieceBytes  = 256 << 10
)

// listKind is the syntax around the elements of a list.
type listKind uint8

const (
	notList      listKind = iota
	rowList               // VALUES (1), (2)
	valueList             // IN (1, 2), or DuckDB's [1, 2]
	arrayList             // ARRAY[1, 2]
	subarrayList          // ARRAY[[1], [2]]
)

// element returns an element of the list that consists of one value.
func (k listKind) element(value string) string {
	switch k {
	case rowList:
		return "(" + value + ")"
	case subarrayList:
		return "[" + value + "]"
	}
	return value
}

// span is a part of a text, in bytes.
type span struct{ from, to int }

// run is a sequence of elements of a list, with the commas between them.
//
// Code that searches a tree does not see into runs. A run therefore has no subquery and no parameter, and each of its
// names also occurs in an element that is part of the tree. The first element of a list is never in a run.
type run struct {
	span
	kind   listKind
	tokens int
	pieces []span
}

// listFinder finds the runs of a text.
type listFinder struct {
	runs []run // in order
	span int   // the bytes from the first token to the last one that is no semicolon

	scopes []scope // the text itself, and then the open brackets
	tokens int     // the number of the current token, from 1
	last   sqllex.Token
	// kept is the number of the last token that must be part of the tree.
	kept int
	// names has the words, quoted names and called functions in the lists that are open.
	names map[listName]bool
}

type listName struct {
	text   string
	called bool
}

// scope is the text within one pair of brackets.
type scope struct {
	kind   listKind // of the list whose elements are directly in the scope
	inList bool     // the scope is within an element of a list
	isRow  bool     // the scope is an element of the rowList of its parent

	elements    int // that have ended
	start       int // the offset of the current element
	firstToken  int // the number of its first token, or 0 between elements
	outerRuns   int // the number of runs that precede it
	rowEnd      int // the number of the token that has ended the last row
	open        run // the run that ends with the last element
	pieceTokens int // of its last piece
}

// findRuns returns the runs of a text, which need not be valid SQL.
func findRuns(ctx context.Context, text string) (*listFinder, error) {
	f := &listFinder{scopes: []scope{{}}, names: map[listName]bool{}}
	lexer := sqllex.New(text)
	t := lexer.Next()
	for first := t.Start; t.Kind != sqllex.EOF; t = lexer.Next() {
		f.tokens++
		f.token(t)
		f.last = t
		if t.Text != ";" {
			f.span = t.End() - first
		}
		if len(f.scopes) > maxNesting/bracketLevels+1 {
			return nil, tooDeep(text, t.Start)
		}
		if len(f.names) > maxSkeletonTokens {
			return nil, errLargeSkeleton.At(characters(text, t.Start))
		}
		if f.tokens%tokensPerCheck == 0 && ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
	for len(f.scopes) > 0 {
		f.leave()
	}
	return f, nil
}

func (f *listFinder) top() *scope { return &f.scopes[len(f.scopes)-1] }

func (f *listFinder) token(t sqllex.Token) {
	s := f.top()
	sign := byte(0)
	if t.Kind == sqllex.Punctuation {
		sign = t.Text[0]
	}
	closes := sign == ')' || sign == ']' || sign == '}'
	switch {
	case s.kind == rowList && (sign == ',' && f.tokens == s.rowEnd+1 || sign == '(' && f.tokens == s.rowEnd+2):
	case s.kind == rowList:
		f.endList(s)
	case s.kind != notList && (sign == ',' || closes):
		f.endElement(s, f.last.End(), f.tokens-1)
	case s.kind != notList && s.firstToken == 0:
		f.beginElement(s, t)
	}
	switch {
	case sign == '(' || sign == '[' || sign == '{':
		f.enter(t)
	case closes && len(f.scopes) > 1:
		isRow := s.isRow
		f.leave()
		if isRow {
			f.top().rowEnd = f.tokens
			f.endElement(f.top(), t.End(), f.tokens)
		}
	case sign == ';', t.Kind == sqllex.Parameter, t.Kind == sqllex.Operator && strings.Contains(t.Text, "?"):
		f.kept = f.tokens
	case t.Kind == sqllex.Word && beginsQuery(t.Text):
		f.kept = f.tokens
		f.endList(s)
	case t.Kind == sqllex.Word || t.Kind == sqllex.QuotedName:
		f.noteName(s, listName{text: t.Text})
	}
}

func beginsQuery(word string) bool {
	return isWord(word, "select") || isWord(word, "values") || isWord(word, "table")
}

// isWord is a quick strings.EqualFold for a keyword.
func isWord(text, keyword string) bool {
	return len(text) == len(keyword) && strings.EqualFold(text, keyword)
}

// noteName keeps the first occurrence of a name in the tree.
func (f *listFinder) noteName(s *scope, name listName) {
	if (s.inList || s.kind != notList) && !f.names[name] {
		f.names[name], f.kept = true, f.tokens
	}
}

// enter handles an opening bracket.
func (f *listFinder) enter(t sqllex.Token) {
	outer := f.top()
	var inner scope
	switch word := f.last.Text; {
	case t.Text == "(" && (outer.kind == rowList || isWord(word, "values")):
		outer.kind, inner.isRow = rowList, true
		f.beginElement(outer, t)
	case t.Text == "(" && isWord(word, "in"):
		inner.kind = valueList
	case t.Text == "[" && isWord(word, "array"):
		inner.kind = arrayList
	case t.Text == "[" && (outer.kind == arrayList || outer.kind == subarrayList) && outer.firstToken == f.tokens:
		outer.kind, inner.kind = subarrayList, arrayList
	case t.Text == "[":
		inner.kind = valueList
	case f.last.Kind == sqllex.Word || f.last.Kind == sqllex.QuotedName:
		f.noteName(outer, listName{text: word, called: true})
	}
	inner.inList = outer.inList || outer.kind != notList
	f.scopes = append(f.scopes, inner)
}

// leave ends the innermost scope.
func (f *listFinder) leave() {
	f.endList(f.top())
	f.scopes = f.scopes[:len(f.scopes)-1]
}

func (f *listFinder) beginElement(s *scope, t sqllex.Token) {
	s.start, s.firstToken, s.outerRuns = t.Start, f.tokens, len(f.runs)
}

// endElement adds the current element to the open run, or else ends that run. The element ends at an offset, with the
// token of a number.
func (f *listFinder) endElement(s *scope, end, lastToken int) {
	tokens := lastToken - s.firstToken + 1
	omissible := s.elements > 0 && s.firstToken > f.kept && tokens <= pieceTokens
	if omissible {
		f.runs = f.runs[:s.outerRuns] // The lists within the element are parts of its piece.
		s.extend(span{s.start, end}, tokens+1)
	} else {
		f.endRun(s)
	}
	s.elements++
	s.firstToken = 0
}

// extend adds an element to the open run.
func (s *scope) extend(element span, tokens int) {
	r := &s.open
	if r.tokens == 0 {
		r.from, r.kind = element.from, s.kind
	}
	last := len(r.pieces) - 1
	if last < 0 || s.pieceTokens >= pieceTokens || r.to-r.pieces[last].from >= pieceBytes {
		r.pieces, s.pieceTokens = append(r.pieces, element), 0
	}
	r.to, r.pieces[len(r.pieces)-1].to = element.to, element.to
	r.tokens += tokens
	s.pieceTokens += tokens
}

// endRun records the open run if it is long. It precedes the runs within the current element.
func (f *listFinder) endRun(s *scope) {
	if s.open.tokens >= minRunTokens {
		at := len(f.runs)
		if s.firstToken > 0 {
			at = s.outerRuns
		}
		f.runs = slices.Insert(f.runs, at, s.open)
	}
	s.open = run{}
}

func (f *listFinder) endList(s *scope) {
	if s.kind == notList {
		return
	}
	f.endRun(s)
	if !s.inList && len(f.names) > 0 {
		f.names = map[listName]bool{}
	}
	*s = scope{inList: s.inList, isRow: s.isRow}
}

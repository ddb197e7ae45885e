package parse

import (
	"context"
	"crypto/rand"
	"errors"
	"reflect"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"skein/internal/base/errtext"
	"skein/internal/base/sqllex"
	"skein/sql/internal/dialect"
	"skein/sqlstate"
)

// The grammar cannot be interrupted, copies each string several times, and builds hundreds of bytes of tree for each
// token. Nearly all of a long statement is data, so the grammar gets only a skeleton of it. In the skeleton, a long
// comment is a space, and a marker stands for each long string and for each run of list elements. The strings are put
// back into the tree. The binder reads the runs piece by piece, through Statement.Pieces.

const (
	// MaxTextBytes is the length up to which the grammar reads a text as it is. It also bounds a definition.
	MaxTextBytes = 1 << 20
	// maxSkeletonTokens and maxSkeletonBytes bound what the grammar reads of a longer text.
	maxSkeletonTokens = 1 << 20
	maxSkeletonBytes  = 8 << 20
	// A skeleton omits the strings, and the gaps between tokens, that have more bytes than these.
	maxKeptString = 512
	maxKeptGap    = 64
	// tokensPerCheck is the number of tokens between two checks for cancellation.
	tokensPerCheck = 1 << 14
)

// options say how a text is read.
type options struct {
	placeholders bool // `?` may be a placeholder
	stored       bool // the text comes from the catalog
}

// parseText parses a text of any allowed length.
func parseText(ctx context.Context, text string, o options) ([]*Statement, error) {
	if len(text) <= MaxTextBytes {
		return parseShort(text, o)
	}
	if err := checkText(text); err != nil {
		return nil, err
	}
	lists, err := findRuns(ctx, text)
	if err != nil {
		return nil, err
	}
	k := &skeleton{text: text, keepsStrings: lists.span <= MaxTextBytes}
	if !k.keepsStrings { // Otherwise the text may be a definition among long comments, which needs its whole tree.
		k.runs = lists.runs
	}
	if err := k.condense(ctx, 0, len(text)); err != nil {
		return nil, err
	}
	statements, err := k.parse(o)
	if err != nil {
		return nil, err
	}
	for _, s := range statements {
		if err := s.checkLength(); err != nil {
			return nil, err
		}
	}
	return statements, nil
}

// checkLength refuses a long statement of a kind whose text or tree is stored.
func (s *Statement) checkLength() error {
	lexer := sqllex.New(s.Text[s.Start:s.End])
	start := s.Start + lexer.Next().Start
	if s.End-start <= MaxTextBytes || s.Verb == "" && mayBeLong(s.Tree) {
		return nil
	}
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the statement has %d bytes, the limit for a definition or a setting is %d", s.End-start, MaxTextBytes).
		At(characters(s.Text, start)).
		WithHint("Only statements that read or write rows can be longer. Keep large values in a table.")
}

func mayBeLong(tree *pgquery.Node) bool {
	switch n := tree.Node.(type) {
	case *pgquery.Node_ExplainStmt:
		return mayBeLong(n.ExplainStmt.Query)
	case *pgquery.Node_CreateTableAsStmt:
		return n.CreateTableAsStmt.Objtype != pgquery.ObjectType_OBJECT_MATVIEW
	case *pgquery.Node_SelectStmt, *pgquery.Node_InsertStmt, *pgquery.Node_UpdateStmt, *pgquery.Node_DeleteStmt, *pgquery.Node_MergeStmt,
		*pgquery.Node_CopyStmt, *pgquery.Node_DeclareCursorStmt, *pgquery.Node_PrepareStmt, *pgquery.Node_ExecuteStmt, *pgquery.Node_CallStmt:
		return true
	}
	return false
}

// skeleton is a long text with the edits that shorten it.
type skeleton struct {
	text         string
	runs         []run // to omit, in order
	keepsStrings bool

	edits   []dialect.Edit
	omitted int      // the bytes that the edits remove
	values  []string // of the omitted strings
	// marker begins the strings that stand for omitted parts. It is random, so no client's string does.
	marker string
}

// The letters that follow skeleton.marker, before the index of the omitted part.
const (
	stringMark = "s"
	runMark    = "r"
)

func (k *skeleton) omit(from, to int, replacement string) {
	k.edits = append(k.edits, dialect.Edit{From: from, To: to, Text: replacement, Transparent: true})
	k.omitted += to - from - len(replacement)
}

func (k *skeleton) mark(kind string, index int) string {
	if k.marker == "" {
		k.marker = rand.Text()[:16]
	}
	return sqllex.QuoteString(k.marker + kind + strconv.Itoa(index))
}

// condense finds the edits for a part of the text, and checks the size of what remains.
func (k *skeleton) condense(ctx context.Context, from, to int) error {
	var last sqllex.Token
	lexer, end, omitted := sqllex.NewAt(k.text[:to], from), from, k.omitted
	for tokens, nextRun := 0, 0; ; tokens++ {
		t := lexer.Next()
		continues := last.Kind == sqllex.String && t.Kind == sqllex.String // A line break joins two strings.
		if t.Start-end > maxKeptGap && !continues {
			k.omitGap(end, t)
		}
		switch {
		case nextRun < len(k.runs) && k.runs[nextRun].from == t.Start:
			r := &k.runs[nextRun]
			k.omit(r.from, r.to, r.kind.element(k.mark(runMark, nextRun)))
			t, lexer = sqllex.Token{Kind: sqllex.Punctuation, Start: r.to}, sqllex.NewAt(k.text[:to], r.to)
			nextRun++
		case t.Kind == sqllex.String && len(t.Text) > maxKeptString && !k.keepsStrings && !continues:
			if err := k.omitString(t, lexer); err != nil {
				return err
			}
		}
		last, end = t, t.End()
		if tokens > maxSkeletonTokens || end-from-(k.omitted-omitted) > maxSkeletonBytes {
			return errLargeSkeleton.At(characters(k.text, t.Start))
		}
		if t.Kind == sqllex.EOF {
			return nil
		}
		if tokens%tokensPerCheck == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

var errLargeSkeleton = sqlstate.New(sqlstate.ProgramLimitExceeded,
	"the statement has more than %d tokens or %d MiB outside its long strings and lists of constants", maxSkeletonTokens, maxSkeletonBytes>>20).
	WithHint("Split it, or move its data into VALUES, an IN list or an array.")

// omitGap omits the white space and comments between an offset and the next token.
func (k *skeleton) omitGap(from int, next sqllex.Token) {
	unclosed := -1
	if next.Kind == sqllex.EOF {
		unclosed = sqllex.UnclosedComment(k.text[from:next.Start])
	}
	if unclosed < 0 {
		k.omit(from, next.Start, " ")
		return
	}
	k.omit(from, from+unclosed, " ")
	k.omit(from+unclosed, next.Start, "/*") // The grammar reports it.
}

// omitString omits a long string, unless it has a form that only the grammar reads.
func (k *skeleton) omitString(t sqllex.Token, ahead sqllex.Lexer) error {
	if strings.EqualFold(k.text[max(t.Start-2, 0):t.Start], "u&") || ahead.Next().Kind == sqllex.String {
		return nil
	}
	value, err := stringValue(t.Text)
	if errors.Is(err, errOtherString) {
		return nil
	}
	if err != nil {
		return refusal(err.Error()).At(characters(k.text, t.Start))
	}
	k.omit(t.Start, t.End(), k.mark(stringMark, len(k.values)))
	k.values = append(k.values, value)
	return nil
}

// parse parses the skeleton. The statements and errors refer to the whole text.
func (k *skeleton) parse(o options) ([]*Statement, error) {
	condensed := dialect.Rewritten{SQL: k.text}.Apply(k.edits)
	statements, err := parseShort(condensed.SQL, o)
	if cause, ok := errors.AsType[*sqlstate.Error](err); ok && cause.Position > 0 {
		return nil, k.relocated(cause, condensed.Original(byteOffset(condensed.SQL, cause.Position)))
	}
	for _, s := range statements {
		s.Text, s.Start, s.End = k.text, condensed.Original(s.Start), condensed.Original(s.End)
		s.rewritten, s.runs = s.rewritten.After(condensed), k.runs
		s.names, s.keywords = slices.Clone(s.names), nil // Only definitions need the keywords.
		for i := range s.names {
			s.names[i].Start = condensed.Original(s.names[i].Start)
		}
		if k.marker != "" {
			walk(reflect.ValueOf(s.Tree), k.restore)
		}
	}
	return statements, err
}

// relocated returns an error of the skeleton at an offset of the text. It quotes the client's token in place of a marker.
func (k *skeleton) relocated(cause *sqlstate.Error, at int) error {
	if k.marker != "" && errtext.QuotesToken(cause.Message, k.marker) {
		lexer := sqllex.NewAt(k.text, at)
		cause = sqlstate.New(cause.Code, `syntax error at or near "%s"`, lexer.Next().Text)
	}
	return cause.At(characters(k.text, at))
}

// restore replaces the markers in one message of a tree.
func (k *skeleton) restore(message any) {
	if n, ok := message.(*pgquery.Node); ok {
		if index, found := k.marked(n.GetAConst().GetSval().GetSval(), runMark); found {
			n.Node = runNode(index, n.GetAConst().Location)
		}
		return
	}
	m := message.(proto.Message).ProtoReflect()
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		if f.Kind() != protoreflect.StringKind || f.IsList() {
			return true
		}
		if index, found := k.marked(v.String(), stringMark); found {
			m.Set(f, protoreflect.ValueOfString(k.values[index]))
		}
		return true
	})
}

// marked returns the index in a marker of a kind.
func (k *skeleton) marked(text, kind string) (index int, found bool) {
	rest, found := strings.CutPrefix(text, k.marker)
	if !found || !strings.HasPrefix(rest, kind) {
		return 0, false
	}
	index, err := strconv.Atoi(rest[len(kind):])
	return index, err == nil
}

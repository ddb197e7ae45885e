package parse

import (
	"crypto/sha256"
	"fmt"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"skein/internal/base/sqllex"
)

// MaxNameBytes is the length to which PostgreSQL's lexer truncates a name.
const MaxNameBytes = 63

// maxLongName bounds the names that Parse keeps whole. A column can have such a name.
const maxLongName = 255

// nameOf returns the name that a token stands for, or "" if it is none.
func nameOf(t sqllex.Token) string {
	if t.Kind == sqllex.QuotedName {
		return strings.ReplaceAll(strings.TrimSuffix(t.Text[1:], `"`), `""`, `"`)
	}
	if t.Kind != sqllex.Word {
		return ""
	}
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, t.Text)
}

// parseLongNames is like guardedParse for a text with names that the lexer would truncate. The grammar sees short
// placeholders, which are padded so that all locations stay the same.
func parseLongNames(text string) (tree *pgquery.ParseResult, message string, position int, err error) {
	// A text cannot contain its own hash, so no other string equals a placeholder.
	sum := sha256.Sum256([]byte(text))
	masked, names := []byte(text), map[string]string{}
	var asWritten []string
	lexer := sqllex.New(text)
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		name := nameOf(t)
		unclosed := t.Kind == sqllex.QuotedName && strings.Count(t.Text, `"`)%2 == 1
		if len(name) <= MaxNameBytes || unclosed {
			continue
		}
		placeholder := fmt.Sprintf("n%x_%07d", sum[:16], len(names))
		names[placeholder] = name
		if t.Kind == sqllex.QuotedName {
			placeholder = `"` + placeholder + `"`
		}
		asWritten = append(asWritten, placeholder, t.Text)
		copy(masked[t.Start:], placeholder+strings.Repeat(" ", len(t.Text)-len(placeholder)))
	}
	if len(names) == 0 {
		return guardedParse(text)
	}
	if tree, message, position, err = guardedParse(string(masked)); message != "" || err != nil {
		if position > 0 {
			position = characters(text, byteOffset(string(masked), position))
		}
		return nil, strings.NewReplacer(asWritten...).Replace(message), position, err
	}
	for _, node := range FindAll[proto.Message](tree) {
		m := node.ProtoReflect()
		m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
			if f.Kind() == protoreflect.StringKind && names[v.String()] != "" {
				m.Set(f, protoreflect.ValueOfString(names[v.String()]))
			}
			return true
		})
	}
	return tree, "", 0, nil
}

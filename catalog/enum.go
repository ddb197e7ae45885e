package catalog

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/sqllex"
	"skein/internal/types/coltype"
)

// enumPrefix begins the definition of an enum type. The id, the schema, the name, and the key and
// label of each value follow, each as an identifier and a space.
const enumPrefix = "enum<"

// TypeDefinition is TypeName with the whole definition in place of the name of an enum type.
// Descriptors and plans have this form, so their readers need no catalog.
func TypeDefinition(dt arrow.DataType) string {
	return formatType(dt, enumDefinition, numericDefinition)
}

// ParseTypeDefinition reverses TypeDefinition. It is not for text from clients or files.
func ParseTypeDefinition(s string) (arrow.DataType, error) { return parseType(s, true) }

// QualifiedTypeName is TypeName with the schema of every enum type.
func QualifiedTypeName(dt arrow.DataType) string {
	return formatType(dt, qualifiedEnumName, (*coltype.NumericType).String)
}

func qualifiedEnumName(t *coltype.EnumType) string {
	return sqllex.QuoteIfNeeded(t.Schema) + "." + sqllex.QuoteIfNeeded(t.TypeName)
}

func enumName(t *coltype.EnumType) string {
	if t.Schema == DefaultSchema {
		return sqllex.QuoteIfNeeded(t.TypeName)
	}
	return qualifiedEnumName(t)
}

func enumDefinition(t *coltype.EnumType) string {
	words := []string{strconv.FormatUint(t.Object, 10), QuoteIdent(t.Schema), QuoteIdent(t.TypeName)}
	for _, v := range t.Values {
		words = append(words, QuoteIdent(v.Key), QuoteIdent(v.Label))
	}
	return enumPrefix + strings.Join(words, " ") + " >"
}

// parseEnum parses the text that follows enumPrefix.
func parseEnum(s string) (arrow.DataType, error) {
	var words []string
	ok := true
	for rest := s; ok && rest != ">"; {
		var word string
		word, rest, ok = cutIdent(rest)
		words = append(words, word)
	}
	if !ok || len(words) < 3 || len(words)%2 == 0 {
		return nil, fmt.Errorf("unknown type %q", enumPrefix+s)
	}
	id, err := strconv.ParseUint(words[0], 10, 64)
	if err != nil {
		return nil, fmt.Errorf("enum type %q: %w", words[2], err)
	}
	var values []coltype.EnumValue
	for i := 3; i < len(words); i += 2 {
		values = append(values, coltype.EnumValue{Key: words[i], Label: words[i+1]})
	}
	return coltype.NewEnum(id, words[1], words[2], values), nil
}

// EnumName is a domain, an enum type or the type of its arrays, as a session's pg_type has it.
type EnumName struct {
	Type  *Object
	OID   int64
	Array bool
	// Visible says that the search path finds the type.
	Visible bool
}

// String spells the type as format_type does.
func (n EnumName) String() string {
	name := n.Type.QualifiedName()
	if n.Visible {
		name = sqllex.QuoteIfNeeded(n.Type.Name)
	}
	if n.Array {
		name += "[]"
	}
	return name
}

package reader

import (
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/sql/bind"
)

// splitList cuts a list at the commas outside double quotes and brackets.
func splitList(s string) (items []string) {
	depth, quoted, start := 0, false, 0
	for i, c := range []byte(s) {
		switch {
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '(' || c == '<':
			depth++
		case c == ')' || c == '>':
			depth--
		case c == ',' && depth <= 0:
			items, start = append(items, strings.TrimSpace(s[start:i])), i+1
		}
	}
	return append(items, strings.TrimSpace(s[start:]))
}

// cutQuoted reads the name in double quotes that s starts with.
func cutQuoted(s string) (name, rest string, ok bool) {
	for i := 1; i < len(s); i++ {
		if s[i] != '"' {
			continue
		}
		if i+1 == len(s) || s[i+1] != '"' {
			return strings.ReplaceAll(s[1:i], `""`, `"`), s[i+1:], i > 1
		}
		i++
	}
	return "", "", false
}

// ParseNames reads names that commas separate. A name in double quotes keeps its case.
func ParseNames(list string) (names []string, ok bool) {
	for _, item := range splitList(list) {
		name, rest := strings.ToLower(item), ""
		if ok = item != ""; ok && item[0] == '"' {
			name, rest, ok = cutQuoted(item)
		}
		if !ok || rest != "" {
			return nil, false
		}
		names = append(names, name)
	}
	return names, true
}

// parseTypes reads a list such as `zip text, "unit price" decimal(9,2)`.
func parseTypes(list string) (fields []arrow.Field, ok bool) {
	for _, item := range splitList(list) {
		name, typeName, ok := strings.Cut(item, " ")
		if strings.HasPrefix(item, `"`) {
			name, typeName, ok = cutQuoted(item)
		}
		if !ok {
			return nil, false
		}
		dt, err := bind.ParseType(strings.TrimSpace(typeName))
		if err != nil {
			return nil, false
		}
		fields = append(fields, arrow.Field{Name: name, Type: dt})
	}
	return fields, true
}

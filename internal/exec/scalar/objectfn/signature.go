package objectfn

import (
	"regexp"
	"strings"

	"skein/internal/base/sqllex"
)

// A parenthesis or a comma in a quoted name or in a type modifier divides nothing.
var (
	signatureParts = regexp.MustCompile(`(?s)^((?:"[^"]*"|[^"(])+)\((.*)\)\s*$`)
	parameterType  = regexp.MustCompile(`(?:"[^"]*"|\([^)]*\)|[^",(])+`)
)

// SignatureName returns the last part of a function's name in a directory of signatures. Each type is given by the dotted
// parts of its name in pg_type, without pg_catalog.
func SignatureName(function string, types [][]string) string {
	names := make([]string, len(types))
	for i, parts := range types {
		names[i] = strings.Join(parts, ".")
	}
	return function + "(" + strings.Join(names, ",") + ")"
}

// splitSignature returns the parts of a text such as shop.f(integer, text), or nil if it is invalid.
func splitSignature(text string) []string {
	match := signatureParts.FindStringSubmatch(text)
	if match == nil {
		return nil
	}
	name, list := sqllex.SplitName(match[1]), strings.TrimSpace(match[2])
	written := parameterType.FindAllString(list, -1)
	if len(name) == 0 || strings.Join(written, ",") != list {
		return nil
	}
	types := make([][]string, len(written))
	for i, one := range written {
		switch types[i] = splitTypeName(one); {
		case len(types[i]) == 0:
			return nil
		case len(types[i]) == 2 && types[i][0] == "pg_catalog":
			types[i] = types[i][1:]
		}
		if t := types[i]; len(t) == 1 && strings.TrimPrefix(t[0], "_") == "varchar" { // A function stores such a parameter as text.
			t[0] = strings.TrimSuffix(t[0], "varchar") + "text"
		}
	}
	name[len(name)-1] = SignatureName(name[len(name)-1], types)
	return name
}

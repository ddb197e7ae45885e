package funcdef

import (
	"regexp"

	"skein/catalog"
)

// takesName matches the functions and types that take the name of an object as a string.
var takesName = regexp.MustCompile(`(?i)\b((next|curr|set)val|reg(class|type|proc|namespace)|pg_\w+_size|pg_sequence_last_value)\b`)

// HasNames reports whether the body of a function may name a relation, a function, a type or a sequence.
func HasNames(f *catalog.Function) bool {
	return len(f.Body.Sources)+len(f.Body.Objects) > 0 || !f.Unresolved && takesName.MatchString(f.Body.Query)
}

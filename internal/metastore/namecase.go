package metastore

import (
	"strings"

	"skein/catalog"
)

// RelationsInAnyCase returns the visible tables and views of a schema that have a name, if case is ignored.
func RelationsInAnyCase(s *MetaSnapshot, schema, name string) (found []*catalog.Table) {
	lower := strings.ToLower(name)
	for _, kind := range [...]termKind{byName, byLowerName} {
		key := nameTerm(kind, schema, lower)
		matches := func(t *catalog.Table) bool {
			return answersTo(s, t, schema, t.Name) && strings.ToLower(t.Name) == lower && (t.Name == lower) == (kind == byName)
		}
		found = append(found, relationList.all(s.Tables, s.by.tables, key, matches)...)
		found = append(found, relationList.all(s.Views, s.by.views, key, matches)...)
	}
	return found
}

package bind

import (
	"cmp"

	"skein/sql/internal/querybind"
)

// newRelationName returns the name under which CREATE stores a table or view. If the session would find an existing one
// in another case, that one is meant, because a second one would hide it. schema is "" for a temporary relation.
func newRelationName(b *binder, schema, name string) string {
	if names := b.Env.Relations.Names; names != nil {
		return names.StoredName(cmp.Or(schema, querybind.TempSchema), name)
	}
	return name
}

package backup

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
)

// addInitialSchema removes the target's initial schema, or the standard comment on it, if the source had done so.
func addInitialSchema(r *restore, s *script) {
	const name = catalog.DefaultSchema
	switch {
	case !r.adopts || !metastore.IsInitialSchema(r.target.Policy, name):
	case !metastore.IsInitialSchema(r.source.Policy, name) && isEmptySchema(r.target, name):
		s.add("DROP SCHEMA %s", name)
		r.target.Policy = r.target.Policy.OrInitial().WithoutInitialSchema()
	case !r.source.HasSchema(name):
		r.note("schema %s is not in the backup, and stays because it is not empty", name)
	case metastore.PostgresSchemaComment(r.source, name) == "":
		s.add("COMMENT ON SCHEMA %s IS NULL", name)
	}
}

func isEmptySchema(c *metastore.MetaSnapshot, name string) bool {
	return !slices.ContainsFunc(slices.Concat(c.Tables, c.Views), func(t *catalog.Table) bool { return t.Schema == name }) &&
		!slices.ContainsFunc(c.Sequences, func(q *metastore.SequenceState) bool { return q.Schema == name }) &&
		!slices.ContainsFunc(c.Objects, func(o *catalog.Object) bool { return o.Schema == name })
}

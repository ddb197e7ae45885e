package compiler

import (
	"slices"

	"skein/catalog"
	"skein/sql"
	"skein/sql/bind"
	"skein/sqlstate"
)

func (c sessionCatalog) PostgresClient() bool { return c.sources.postgres }

// on returns the binding with another search path. A nil path is the session's.
func (c *binding) on(path []string) *binding {
	if path != nil {
		return &binding{c.compiler, c.in.WithSearchPath(path), c.sources}
	}
	return c
}

func (c sessionCatalog) RelationOn(path []string, schema, name string) *catalog.Table {
	t, _ := c.on(path).in.Find(c.snapshot(), schema, name)
	return t
}

func (c sessionCatalog) ObjectOn(path []string, schema, name string, like *catalog.Object) *catalog.Object {
	found, _ := c.on(path).ObjectsNamed(like.Kind(), schema, name) // An error means that the role may not use the schema, so nothing is found.
	renamed := *like
	renamed.Name = name
	if at := slices.IndexFunc(found, renamed.SameSignature); at >= 0 {
		return found[at]
	}
	return nil
}

// volatileRead is a table that a volatile function reads, with the columns that it uses.
type volatileRead struct {
	function *catalog.Object
	source   *catalog.ViewSource
}

func (c sessionCatalog) NoteVolatileRead(function *catalog.Object, source *catalog.ViewSource) {
	if read := (volatileRead{function, source}); !c.sources.bound && !slices.Contains(c.sources.volatile, read) {
		c.sources.volatile = append(c.sources.volatile, read)
	}
}

// missedChange returns an error if the statement changes rows that the function would see in PostgreSQL but cannot see
// in Skein. Otherwise it returns nil.
func (r volatileRead) missedChange(b sql.Bound) error {
	t, _ := bind.Step{Statement: b}.Target()
	if t == nil || t.ID != r.source.Table {
		return nil
	}
	if u, ok := b.(*bind.Update); ok && !slices.ContainsFunc(r.source.Columns, func(c catalog.ViewColumn) bool {
		at := c.Ordinal(t)
		return c.Used() && at >= 0 && (slices.Contains(u.Columns, at) || t.Columns[at].Generated != "")
	}) {
		return nil
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s is volatile and reads %s, but cannot see the rows that its statement changes there", r.function, t.QualifiedName()).
		WithHint("Change one row in each statement, or declare the function STABLE to read the table as it was before the statement.")
}

// missedChanges returns the first missedChange of a statement. counted says that it concerns the main step, whose rows
// are counted. The error then applies only if more than one row changes.
func (s *sources) missedChanges(b sql.Bound) (counted bool, _ error) {
	steps, main := []bind.Step{{Statement: b}}, 0
	if with, ok := b.(*bind.ModifyingWith); ok {
		steps, main = with.Steps, with.Main
	}
	for i, step := range steps {
		for _, read := range s.volatile {
			if err := read.missedChange(step.Statement); err != nil {
				return i == main, err
			}
		}
	}
	return false, nil
}

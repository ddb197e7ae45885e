package compiler

import (
	"slices"

	"skein/catalog"
	"skein/internal/privilege"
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

// concerns reports whether a step changes columns that the function uses, or by which a policy hides rows from it.
func (r volatileRead) concerns(step bind.Step) bool {
	t, _ := step.Target()
	if t == nil || t.ID != r.source.Table {
		return false
	}
	u, updates := step.Statement.(*bind.Update)
	if !updates {
		return true
	}
	read := []catalog.ViewSource{*r.source}
	for _, p := range t.RowSecurity.OrEmpty().Policies {
		if t.RowSecurity.Enabled && p.Using != nil && (p.Command == 0 || p.Command == privilege.Select) {
			read = append(read, p.Using.Sources...)
		}
	}
	changes := func(c catalog.ViewColumn) bool {
		at := c.Ordinal(t)
		return c.Used() && at >= 0 && (slices.Contains(u.Columns, at) || t.Columns[at].Generated != "")
	}
	return slices.ContainsFunc(read, func(s catalog.ViewSource) bool { return s.Table == t.ID && slices.ContainsFunc(s.Columns, changes) })
}

func (r volatileRead) refusal(t *catalog.Table) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s is volatile and reads rows of %s that its statement changes, but cannot see those changes",
		r.function, t.QualifiedName()).
		WithDetail("The statement has too many rows to run them one by one, sorts or groups them, or has the call in a subquery, FROM or WITH.").
		WithHint("Change fewer rows in each statement, or declare the function STABLE to read the table as it was before the statement.")
}

// OwnReads describes the volatile functions that read a table which their statement changes.
type OwnReads struct {
	// Tables identify the functions' scans. Each scan has its own copy of the definition.
	Tables []*catalog.Table
	// Nested says that a call is not in the statement's own clauses.
	Nested bool
	// Refusal is the error if the functions need changes that they cannot be shown.
	Refusal error
}

// AsSteps returns any statement, or the one that it explains, as a list of steps.
func AsSteps(b sql.Bound) *bind.ModifyingWith {
	if explain, ok := b.(*bind.Explain); ok {
		b = explain.Statement
	}
	if with, ok := b.(*bind.ModifyingWith); ok {
		return with
	}
	if create, ok := b.(*bind.CreateTableAs); ok && create.Steps() != nil {
		return create.Steps()
	}
	return &bind.ModifyingWith{Steps: []bind.Step{{Statement: b}}}
}

// ownReads returns nil if no volatile function reads what a statement changes.
func (s *sources) ownReads(b *bind.Bound) (*OwnReads, error) {
	var own OwnReads
	for _, read := range s.volatile {
		steps := AsSteps(b.Statement).Steps
		at := slices.IndexFunc(steps, read.concerns)
		if at < 0 {
			continue
		}
		t, _ := steps[at].Target()
		before := len(own.Tables)
		for _, scan := range b.VolatileScans {
			if scan.Source == read.source {
				own.Tables, own.Nested = append(own.Tables, scan.Table), own.Nested || scan.Nested
			}
		}
		own.Refusal = read.refusal(t)
		if len(own.Tables) == before { // The call is in a default, which has run already.
			return nil, own.Refusal
		}
	}
	if own.Tables == nil {
		return nil, nil
	}
	return new(own), nil
}

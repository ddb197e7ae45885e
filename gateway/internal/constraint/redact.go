package constraint

import (
	"errors"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// Written is a table that a statement or a transaction has written to.
type Written struct {
	Table *catalog.Table
	// Supplied are the ordinals of the columns whose new values the role has given.
	Supplied []int
}

// QuotesValues reports whether an error may quote the values of a row.
func QuotesValues(err error) bool {
	cause, ok := errors.AsType[*sqlstate.Error](err)
	if !ok || cause.Detail == "" {
		return false
	}
	switch cause.Code {
	case sqlstate.UniqueViolation, sqlstate.ForeignKeyViolation, sqlstate.CheckViolation:
		return true
	}
	return inExpression(cause) || cause.Reason == sqlstate.HeldKey
}

// inExpression reports whether an expression of a table has failed for a row. The message then has the values.
func inExpression(cause *sqlstate.Error) bool {
	return cause.Reason == sqlstate.InGenerated || cause.Reason == sqlstate.InCheck || cause.Reason == sqlstate.InIndex
}

// WithoutValues replaces the values in an error for which QuotesValues is true with the reason why they are hidden.
func WithoutValues(cause *sqlstate.Error, reason string) error {
	if inExpression(cause) {
		fields := cause.Fields
		cause = sqlstate.New(cause.Code, "a generated column, a check constraint or an index cannot be computed for a row")
		cause.Fields = fields
	}
	return cause.WithDetail("The values are hidden, because %s.", reason)
}

// Redact removes the row values from an error (see QuotesValues), unless the role may read them. The error comes from a
// write to the given tables, or from a referential action that the write has triggered.
//
// Workers raise such errors too, and have no information about the role. Redact therefore identifies the constraint by
// the error's fields. If no constraint matches, the role must be able to read all the tables.
func Redact(err error, meta *metastore.MetaSnapshot, access metastore.Access, written ...Written) error {
	if access.Superuser || !QuotesValues(err) {
		return err
	}
	cause, _ := errors.AsType[*sqlstate.Error](err)
	written = withChildren(meta, written)
	var sources []quoted
	for _, w := range written {
		sources = append(sources, w.quotedBy(meta, cause)...)
	}
	if sources == nil {
		for _, w := range written {
			sources = append(sources, quoted{w.Table, firstColumns(len(w.Table.Columns))})
		}
	}
	for _, q := range sources {
		switch t := q.table; {
		case t.ID == 0: // The statement creates it.
		case access.HidesRows(t):
			return WithoutValues(cause, t.QualifiedName()+" has row-level security")
		case slices.ContainsFunc(q.columns, func(at int) bool { return !access.ReadsColumn(t, at) }):
			return WithoutValues(cause, "the role lacks SELECT on "+t.QualifiedName())
		}
	}
	return err
}

// withChildren adds the tables that the foreign keys of written ones can change.
func withChildren(meta *metastore.MetaSnapshot, written []Written) []Written {
	written = slices.Clone(written)
	for i := 0; i < len(written); i++ {
		for _, r := range meta.ReferencesTo(written[i].Table.ID) {
			// An action supplies no value, even if it changes the statement's own table.
			if !slices.ContainsFunc(written, func(w Written) bool { return w.Table.ID == r.Child.ID && w.Supplied == nil }) {
				written = append(written, Written{Table: r.Child})
			}
		}
	}
	return written
}

// quoted are columns whose values an error shows.
type quoted struct {
	table   *catalog.Table
	columns []int
}

// quotedBy returns the columns of the table's constraints that an error names.
func (w Written) quotedBy(meta *metastore.MetaSnapshot, cause *sqlstate.Error) (list []quoted) {
	t := w.Table
	// add takes a constraint of the table named owner. A name that the error lacks matches all.
	add := func(owner, constraint string, columns []int) {
		if (cause.Table == "" || cause.Table == owner) && (cause.Constraint == "" || cause.Constraint == constraint) {
			list = append(list, quoted{t, columns})
		}
	}
	stored := func(columns []int) []int {
		return slices.DeleteFunc(columns, func(at int) bool { return slices.Contains(w.Supplied, at) })
	}
	switch cause.Reason {
	case sqlstate.InGenerated:
		add(t.Name, "", stored(firstColumns(len(t.Columns))))
	case sqlstate.InCheck, sqlstate.FailedCheck:
		for at := range t.Columns {
			for _, o := range t.Columns[at].Domains() {
				for _, check := range o.Domain.Checks {
					add(t.Name, check.Name, stored([]int{at}))
				}
			}
		}
		for _, check := range t.Checks {
			add(t.Name, check.Name, stored(t.Ordinals(check.Columns)))
		}
	case sqlstate.InIndex:
		for _, x := range t.Indexes {
			add(t.Name, x.Name, stored(t.Ordinals(x.Columns)))
		}
	case sqlstate.DuplicateKey, sqlstate.HeldKey:
		if len(t.PrimaryKey) > 0 {
			add(t.Name, t.PrimaryKeyName(), t.PrimaryKey)
		}
		for _, x := range t.Indexes {
			if x.Unique {
				add(t.Name, x.Name, t.Ordinals(x.Columns))
			}
		}
	case sqlstate.StillReferenced:
		for _, r := range meta.ReferencesTo(t.ID) {
			add(r.Child.Name, r.Key.Name, t.Ordinals(r.Key.ParentColumns))
		}
	case sqlstate.MissingParent:
		for _, key := range t.ForeignKeys {
			add(t.Name, key.Name, t.Ordinals(key.Columns))
		}
	}
	return list
}

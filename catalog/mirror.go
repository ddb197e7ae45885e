package catalog

import "skein/sqlstate"

const (
	// MirrorOption is the table option that sets Table.Mirror.
	MirrorOption = "mirror"
	// MirrorSetting is the setting that marks a session as belonging to a mirror.
	MirrorSetting = "skein.mirror"
	// MirrorsTable is the name of the table in which mirrors keep their positions.
	MirrorsTable = "skein_mirrors"
	// MirrorTablesTable is the name of the table in which mirrors keep the states of their tables.
	MirrorTablesTable = "skein_mirror_tables"
)

// CheckMirror fails unless a session whose MirrorSetting is id may change the table. The table may be nil.
func (t *Table) CheckMirror(id string) *sqlstate.Error {
	switch {
	case t == nil || t.Mirror == id:
		return nil
	case t.Mirror != "":
		return t.MirrorRefusal("change")
	case t.ReadOnly() || t.Temporary != nil || t.Name == MirrorsTable || t.Name == MirrorTablesTable:
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "table %s does not belong to mirror %q", t.QualifiedName(), id).
		WithHint("A mirror's session changes only its own tables. Run RESET %s to change others.", MirrorSetting)
}

// MirrorRefusal returns the error "cannot <action> table t" for a mirrored table.
func (t *Table) MirrorRefusal(action string) *sqlstate.Error {
	return sqlstate.New(sqlstate.ObjectNotInState, "cannot %s table %s, because it belongs to mirror %q", action, t.QualifiedName(), t.Mirror).
		WithHint("Make the change in PostgreSQL, or release the table with ALTER TABLE %s RESET (mirror).", t.QualifiedName())
}

// CheckMirrors refuses a new foreign key from or to a mirrored table.
func (r Reference) CheckMirrors() *sqlstate.Error {
	switch {
	case r.Child.Mirror != "":
		return r.Child.MirrorRefusal("add a foreign key to")
	case r.Parent.Mirror != "":
		return r.Parent.MirrorRefusal("reference")
	}
	return nil
}

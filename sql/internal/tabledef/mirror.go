package tabledef

import "skein/catalog"

// SparesMirror reports whether a session other than the table's mirror may apply the action to a mirrored table.
func (a AlterAction) SparesMirror(t *catalog.Table) bool {
	switch a.Kind {
	case AddIndex, tuneHeap, tuneIndex, SetRowSecurity, ForceRowSecurity, CreatePolicy, AlterPolicy, RenamePolicy, CommentPolicy, DropPolicy:
		return true
	case SetMirror:
		return a.NewName == ""
	case AlterConstraint, RenameConstraint:
		return a.cmd.GetDef() == nil && (len(t.PrimaryKey) == 0 || a.Name != t.PrimaryKeyName())
	}
	o := OptionOf(a.Kind)
	return o != nil && isTableOption(o) && !o.ChangesRows
}

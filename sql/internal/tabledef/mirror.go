package tabledef

import (
	"errors"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
)

func (b *Binder) mirrorOption(def *pgquery.DefElem) (string, error) {
	id, err := b.optionText(def)
	if err == nil && id == "" {
		err = b.badOption(def, id, errors.New("RESET (mirror) releases a table"))
	}
	return id, err
}

// SparesMirror reports whether a session other than the table's mirror may apply the action to a mirrored table.
func (a AlterAction) SparesMirror(t *catalog.Table) bool {
	switch a.Kind {
	case AddIndex, SetAutoSplit, SetReplicas, SetHistoryRetention, SetSortKey, tuneHeap,
		SetRowSecurity, ForceRowSecurity, CreatePolicy, AlterPolicy, RenamePolicy, CommentPolicy, DropPolicy:
		return true
	case SetMirror:
		return a.NewName == ""
	case AlterConstraint, RenameConstraint:
		return a.cmd.GetDef() == nil && (len(t.PrimaryKey) == 0 || a.Name != t.PrimaryKeyName())
	}
	return false
}

package tabledef

import (
	"slices"

	"skein/catalog"
)

// PostgreSQL applies the drops of an ALTER TABLE first, and then adds the new columns. Skein applies the actions from left
// to right, and follows PostgreSQL's order only where an action would fail otherwise.

// inApplicableOrder returns the actions of a statement in the order in which they are applied to a table.
func inApplicableOrder(t *catalog.Table, actions []AlterAction) []AlterAction {
	actions = slices.Clone(actions)
	for i := 0; i < len(actions); i++ {
		needed, ok := prerequisite(t, actions[i])
		isNeeded := func(a AlterAction) bool { return a.Kind == needed && a.Name == actions[i].Name }
		if at := slices.IndexFunc(actions, isNeeded); ok && at > i {
			moved := actions[at]
			actions = slices.Insert(slices.Delete(actions, at, at+1), i, moved)
		}
	}
	return actions
}

// prerequisite returns the kind of action on the same column without which an action fails for a table.
func prerequisite(t *catalog.Table, a AlterAction) (_ AlterKind, ok bool) {
	exists := t.Column(a.Name) >= 0
	switch {
	case a.Kind == AddColumn && exists && !a.Quiet:
		return DropColumn, true
	case a.Kind == AlterColumn && !exists:
		return AddColumn, true
	}
	return "", false
}

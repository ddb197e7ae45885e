package definitions

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/tableset"
	"skein/sqlstate"
)

// checkMirroredActions repeats the gateway's check for the actions that name no version of their
// table. A mirror may have taken or lost the table since.
func checkMirroredActions(t *catalog.Table, r *metastore.AlterTable) *sqlstate.Error {
	for _, a := range r.Actions {
		if changesColumns(a) || a.Kind == metastore.AlterRenameTable || a.Kind == metastore.AlterSetSchema {
			return t.CheckMirror(r.Mirror)
		}
	}
	return nil
}

// checkMirrored refuses a definition under which rows of a mirrored table would change without its
// mirror, or the mirror's writes would change other rows. Old is nil for a new table.
func checkMirrored(tables *tableset.Set, old, t *catalog.Table) *sqlstate.Error {
	var keys []metastore.ChildKey
	for _, key := range t.ForeignKeys {
		same := func(k catalog.ForeignKey) bool {
			return k.Parent == key.Parent && slices.Equal(k.Columns, key.Columns) && actionOf(k) == actionOf(key)
		}
		if old != nil && slices.ContainsFunc(old.ForeignKeys, same) {
			keys = append(keys, metastore.ChildKey{Child: old.ID, Key: key})
		} else if err := (catalog.Reference{Child: t, Parent: cmp.Or(tables.Relation(key.Parent), t)}).CheckMirrors(); err != nil {
			return err
		}
	}
	switch {
	case t.Mirror == "":
		return nil
	case t.View != nil || t.Temporary != nil:
		return sqlstate.New(sqlstate.WrongObjectType, "%s cannot belong to a mirror, because it is not a permanent table", t.QualifiedName())
	case t.TTL != nil:
		return sqlstate.New(sqlstate.ObjectNotInState, "table %s cannot both have a ttl and belong to a mirror", t.QualifiedName()).
			WithHint("Do without one of them: ALTER TABLE takes RESET (ttl) and RESET (mirror).")
	case old == nil || old.Mirror != "":
		return nil
	}
	for _, k := range append(keys, referrers(tables, old.ID)...) {
		if action := actionOf(k.Key); action != "" {
			return sqlstate.New(sqlstate.ObjectNotInState, "table %s cannot belong to a mirror, because foreign key %q of table %s has the action %s",
				t.QualifiedName(), k.Key.Name, tables.Relation(k.Child).QualifiedName(), action).WithHint("Drop that foreign key first.")
		}
	}
	return nil
}

// actionOf returns an action by which a foreign key changes rows, or "".
func actionOf(key catalog.ForeignKey) catalog.ReferentialAction {
	for _, action := range []catalog.ReferentialAction{key.OnDelete, key.OnUpdate} {
		if action == catalog.Cascade || action == catalog.SetNull || action == catalog.SetDefault {
			return action
		}
	}
	return ""
}

// checkMirroredLabels refuses to rename a label that the table of another mirror than the sender may hold.
func checkMirroredLabels(s *Set, r *metastore.DefineObject) *sqlstate.Error {
	old := s.objects.get(r.Object.ID)
	if old == nil || old.Enum == nil || r.Object.Enum == nil {
		return nil
	}
	if renamed, _ := catalog.RenamedLabels(old.Enum.Values, r.Object.Enum.Values); len(renamed) == 0 {
		return nil
	}
	users := s.tables.Matching(tableset.Uses(old.ID), func(user *tableset.Record) bool {
		return !user.Hidden && user.Table.Mirror != "" && user.Table.Mirror != r.Mirror && enumColumn(user.Table.Columns, old.ID) >= 0
	})
	if len(users) == 0 {
		return nil
	}
	return s.tables.Relation(users[0]).MirrorRefusal("rename a label of " + old.String() + " in")
}

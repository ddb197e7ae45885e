package system

import (
	"slices"

	"skein/catalog"
)

// foreignKey is a foreign key as the catalogs list it.
type foreignKey struct {
	catalog.Reference
	oid       int64
	parentKey index
}

// foreignKeysOf lists a table's foreign keys.
func (s *State) foreignKeysOf(t *catalog.Table) (list []foreignKey) {
	if len(t.ForeignKeys) == 0 {
		return nil
	}
	for i, r := range slices.DeleteFunc(s.Meta.ReferencesFrom(t.ID), func(r catalog.Reference) bool { return s.hidden.relation(r.Parent) }) {
		keys := s.indexesOf(r.Parent)
		at := slices.IndexFunc(keys, func(x index) bool { return x.Name == r.ParentKeyName() })
		list = append(list, foreignKey{r, s.partOID(ofForeignKey, foreignKeyOIDs, t, i, r.Key.Name), keys[at]})
	}
	return list
}

// actionCodes has the values of confupdtype and confdeltype.
var actionCodes = map[catalog.ReferentialAction]string{
	catalog.NoAction: "a", catalog.Restrict: "r", catalog.Cascade: "c", catalog.SetNull: "n", catalog.SetDefault: "d",
}

func fillReferentialConstraints(s *State, r *rows) {
	for _, t := range selected(s).tables {
		for _, k := range s.foreignKeysOf(t) {
			r.row().setConstraint(t, k.Key.Name).set("unique_constraint_schema", k.Parent.Schema).set("unique_constraint_name", k.parentKey.Name).
				set("update_rule", string(k.Key.OnUpdate)).set("delete_rule", string(k.Key.OnDelete))
		}
	}
}

// hasForeignKeys reports whether a table is on either side of a foreign key.
func (s *State) hasForeignKeys(t *catalog.Table) bool {
	for e := range indexOf(s).find(key{kind: byReference, number: int64(t.ID)}) {
		if child := e.owner.table; child != nil && !s.hidden.relation(child) &&
			slices.ContainsFunc(child.ForeignKeys, func(k catalog.ForeignKey) bool { return k.Parent == t.ID }) {
			return true
		}
	}
	return len(t.ForeignKeys) > 0
}

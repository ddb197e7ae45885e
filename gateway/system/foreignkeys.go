package system

import (
	"cmp"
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
	for i, r := range s.Meta.ReferencesFrom(t.ID) {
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
	for _, t := range s.Meta.Tables {
		for _, k := range s.foreignKeysOf(t) {
			r.row().setConstraint(t, k.Key.Name).set("unique_constraint_schema", k.Parent.Schema).set("unique_constraint_name", k.parentKey.Name).
				set("update_rule", string(k.Key.OnUpdate)).set("delete_rule", string(k.Key.OnDelete))
		}
	}
}

// withForeignKeys marks the tables on either side of a foreign key.
func (s *State) withForeignKeys() map[catalog.TableID]bool {
	keyed := map[catalog.TableID]bool{}
	for _, t := range s.Meta.Tables {
		for _, k := range t.ForeignKeys {
			keyed[t.ID], keyed[cmp.Or(k.Parent, t.ID)] = true, true
		}
	}
	return keyed
}

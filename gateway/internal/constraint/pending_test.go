package constraint

import (
	"testing"

	"skein/catalog"
	"skein/gateway/internal/retry"
	"skein/internal/exec/indexkey"
	"skein/internal/metastore"
)

func TestKeysFollowTheirConstraint(t *testing.T) {
	columns := []catalog.Column{{Name: "id", ID: 1, Type: catalog.BigInt}, {Name: "parent", ID: 2, Type: catalog.BigInt}}
	written := &catalog.Table{
		ID: 7, Columns: columns, PrimaryKey: []int{0},
		Indexes:     []catalog.Index{{Name: "plain", Columns: []int{1}}, {Name: "u", Columns: []int{2}, Unique: true}},
		ForeignKeys: []catalog.ForeignKey{{Name: "fk", Columns: []int{2}, ParentColumns: []int{1}}},
	}
	var p Pending
	if err := p.Note(t.Context(), nil, written, nil, func([]int) bool { return true }); err != nil {
		t.Fatal(err)
	}
	checked := func(now *catalog.Table) (names string, errs [2]error) {
		errs[0] = p.Unique.each(t.Context(), now, func(k *indexkey.Key, _ *Keys) error { names += k.Index.Name + " "; return nil })
		errs[1] = p.References.Each(&metastore.MetaSnapshot{Tables: []*catalog.Table{now}}, written, func(c ReferenceCheck) error { names += c.Key.Name; return nil })
		return names, errs
	}

	renamed := *written
	renamed.Indexes = []catalog.Index{{Name: "u2", Columns: []int{2}, Unique: true}}
	renamed.ForeignKeys = []catalog.ForeignKey{{Name: "fk2", Columns: []int{2}, ParentColumns: []int{1}}}
	if names, errs := checked(&renamed); names != "u2 fk2" || errs != [2]error{} {
		t.Errorf("after renames, %q were checked, with errors %v", names, errs)
	}
	dropped := &catalog.Table{ID: 7, Columns: columns, PrimaryKey: []int{0}}
	if _, errs := checked(dropped); !retry.NeedsReplan(errs[0]) || !retry.NeedsReplan(errs[1]) {
		t.Errorf("keys without a constraint: %v", errs)
	}
	if p.Retain(dropped); !p.Empty() {
		t.Error("keys are left of constraints that the transaction has dropped")
	}
}

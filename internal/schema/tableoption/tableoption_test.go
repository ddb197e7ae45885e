package tableoption

import (
	"slices"
	"testing"

	"skein/catalog"
	"skein/internal/semantics"
)

func TestNamesAreUnique(t *testing.T) {
	for _, o := range All {
		for _, name := range o.Names() {
			if Find(name) != o {
				t.Errorf("two options have the name %s", name)
			}
		}
	}
}

// The options up to SecurityInvoker are those of release 0.6. The binder and the meta group have code for some of them.
func TestLaterOptionsAreComplete(t *testing.T) {
	const released = 14
	if slices.Index(All, SecurityInvoker) != released-1 {
		t.Fatal("a new option belongs at the end of All")
	}
	for _, o := range All[released:] {
		if o.Gate < semantics.FirstRecording {
			t.Errorf("%s needs the gate of its release", o.Name)
		}
		if o.Parse == nil || o.Print == nil || o.Copy == nil {
			t.Errorf("%s needs Parse, Print and Copy", o.Name)
		}
		if !o.AppliesTo(catalog.KindTable) {
			t.Errorf("%s must apply to tables, because the binder reads every WITH as that of a table", o.Name)
		}
	}
}

func TestGateCountsOnlyIfTheOptionIsSet(t *testing.T) {
	o := &Option{Gate: 9, Copy: func(to, from *catalog.Table) { to.Comment = from.Comment }}
	if gate := o.GateIn(&catalog.Table{Name: "t"}); gate != 0 {
		t.Errorf("a table without the option needs version %d", gate)
	}
	if gate := o.GateIn(&catalog.Table{Comment: "x"}); gate != 9 {
		t.Errorf("a table with the option needs version %d, want 9", gate)
	}
}

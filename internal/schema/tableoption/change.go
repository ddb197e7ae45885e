package tableoption

import (
	"time"

	"skein/catalog"
)

// Change is the new value of an option in an action of ALTER, as the binder and the meta group's log carry it.
//
// Released programs and stored log entries have a field of its own for each option up to release 0.6, so those
// forms are final. Every later option travels in Value, and needs no code here.
type Change struct {
	On        bool   // of AutoSplit, and 'all' of Replicas
	Replicas  int    // of Replicas
	NewName   string // of Mirror
	Retention *time.Duration
	TTL       *catalog.TTL
	SortKey   *[]catalog.SortColumn
	// Value has only the fields of one option. A replica refuses a field that it does not know, as in any other table.
	Value *catalog.Table
}

// ChangeTo returns the change that gives an option with Copy the value that it has in t. An empty t resets the option.
func (o *Option) ChangeTo(t *catalog.Table) Change {
	switch o {
	case AutoSplit:
		return Change{On: !t.ManualSplit}
	case Replicas:
		return Change{On: t.AllReplicas, Replicas: t.Replicas}
	case Mirror:
		return Change{NewName: t.Mirror}
	case HistoryRetention:
		return Change{Retention: t.HistoryRetention}
	case TTL:
		return Change{TTL: t.TTL}
	case SortKey:
		if !t.HasSortKey() {
			return Change{}
		}
		return Change{SortKey: &t.SortKey}
	}
	return Change{Value: o.valueIn(t)}
}

// Apply reverses ChangeTo: it gives t the value of a change, and reports whether t had another one. It does not take
// Replicas and SortKey, which the meta group must first check against its state.
func (o *Option) Apply(t *catalog.Table, c Change) (changed bool) {
	value := c.Value
	if value == nil {
		value = &catalog.Table{ManualSplit: !c.On, Mirror: c.NewName, HistoryRetention: c.Retention, TTL: c.TTL}
	}
	changed = !o.Equal(t, value)
	o.Copy(t, value)
	return changed
}

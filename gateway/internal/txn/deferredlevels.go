package txn

import (
	"cmp"
	"maps"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/constraint"
)

// Constraint identifies a constraint. A foreign key belongs to its child table.
type Constraint struct {
	Table catalog.TableID
	Name  string
}

// constraintModes is what SET CONSTRAINTS has said. Levels share the map, so it is copied before a change.
type constraintModes struct {
	all   *bool // whether ALL are deferred, or nil
	named map[Constraint]bool
}

// defers reports whether a constraint is checked at the commit.
func (m constraintModes) defers(c Constraint, declared catalog.Deferral) bool {
	if !declared.Deferrable() {
		return false
	}
	if deferred, ok := m.named[c]; ok {
		return deferred
	}
	if m.all != nil {
		return *m.all
	}
	return declared == catalog.InitiallyDeferred
}

// with returns the modes after SET CONSTRAINTS. A nil list stands for ALL.
func (m constraintModes) with(list []Constraint, deferred bool) constraintModes {
	if list == nil {
		return constraintModes{all: &deferred}
	}
	named := map[Constraint]bool{}
	maps.Copy(named, m.named)
	for _, c := range list {
		named[c] = deferred
	}
	return constraintModes{m.all, named}
}

// keyChange is what a write has done to the values of a key.
type keyChange int

const (
	addsUnique keyChange = iota
	addsChild
	removesParent
)

// deferredKey identifies the pending values of all constraints on some columns. It survives renames.
type deferredKey struct {
	table   catalog.TableID // that was written
	change  keyChange
	columns string // a constraint.ColumnsName
}

func (a deferredKey) compare(b deferredKey) int {
	return cmp.Or(cmp.Compare(a.table, b.table), cmp.Compare(a.change, b.change), cmp.Compare(a.columns, b.columns))
}

// deferredLevel is what one level of a transaction has changed about its deferred checks.
type deferredLevel struct {
	level int
	modes constraintModes
	// checked hides the values of earlier levels. A rollback of this level makes them pending again, because it may undo
	// the writes that let their check pass.
	checked map[deferredKey]bool
	pending map[deferredKey]*constraint.Keys // added after those checks
}

func newDeferredLevel(level int, modes constraintModes) *deferredLevel {
	return &deferredLevel{level, modes, map[deferredKey]bool{}, map[deferredKey]*constraint.Keys{}}
}

func (l *deferredLevel) add(key deferredKey, values *constraint.Keys) {
	if l.pending[key] == nil {
		l.pending[key] = &constraint.Keys{}
	}
	l.pending[key].Merge(values)
}

func (l *deferredLevel) markChecked(key deferredKey) {
	l.checked[key] = true
	delete(l.pending, key)
}

// apply adds the changes of a later level.
func (l *deferredLevel) apply(later *deferredLevel) {
	l.modes = later.modes
	for key := range later.checked {
		l.markChecked(key)
	}
	for key, values := range later.pending {
		l.add(key, values)
	}
}

// deferredLevels is a stack, without the levels that have changed nothing. It is empty in most transactions.
type deferredLevels []*deferredLevel

func (s deferredLevels) modes() constraintModes {
	if len(s) == 0 {
		return constraintModes{}
	}
	return s[len(s)-1].modes
}

// top returns the entry of the transaction's last level, which it adds if there is none.
func (s *deferredLevels) top(level int) *deferredLevel {
	if s.before(level) == len(*s) {
		*s = append(*s, newDeferredLevel(level, s.modes()))
	}
	return (*s)[len(*s)-1]
}

// before returns how many entries belong to the levels below level.
func (s deferredLevels) before(level int) int {
	n := len(s)
	for n > 0 && s[n-1].level >= level {
		n--
	}
	return n
}

// merge moves the changes from a level on into the level before.
func (s *deferredLevels) merge(level int) {
	if from := (*s)[s.before(level-1):]; len(from) > 0 {
		for _, later := range from[1:] {
			from[0].apply(later)
		}
		from[0].level = level - 1
		s.undo(level)
	}
}

// undo drops the changes from a level on.
func (s *deferredLevels) undo(level int) { *s = slices.Delete(*s, s.before(level), len(*s)) }

// keys lists the keys that have pending values. The fixed order keeps commits from deadlocking over the same keys.
func (s deferredLevels) keys() []deferredKey {
	keys := map[deferredKey]bool{}
	for _, l := range s {
		for key := range l.checked {
			delete(keys, key)
		}
		for key := range l.pending {
			keys[key] = true
		}
	}
	return slices.SortedFunc(maps.Keys(keys), deferredKey.compare)
}

// values returns the pending values of a key.
func (s deferredLevels) values(key deferredKey) *constraint.Keys {
	all := &constraint.Keys{}
	for _, l := range slices.Backward(s) {
		if values := l.pending[key]; values != nil {
			all.Merge(values)
		}
		if l.checked[key] {
			break
		}
	}
	return all
}

package txn

import (
	"slices"

	"skein/gateway/session"
	"skein/sqlstate"
)

// maxSettingBytes bounds the custom settings that a transaction keeps for all its savepoints.
const maxSettingBytes = 16 << 20

// Setting is a change of a setting.
type Setting struct {
	Name string            // as SHOW spells it, or "" for RESET ALL
	From *session.Settings // has the value
	// Local makes the change end with the transaction. Other changes pass to the session at the commit.
	Local bool

	level int // index in Transaction.levels
}

// coveredBy reports whether a change of the named setting, or of all, overrides c.
func (c Setting) coveredBy(name string) bool { return c.Name == name || name == "" && c.Name != "role" }

// localSettings are the changes that a rollback undoes.
type localSettings struct {
	level        int               // the transaction's last one
	changes      []Setting         // the oldest first; per name and level, at most a lasting one and then a local one
	base, result *session.Settings // of the last call of Settings; result is nil after a change
}

// Set changes a setting until the transaction ends or rolls back to an earlier savepoint. It does not need the
// statement lock.
func (t *Transaction) Set(c Setting) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	bytes := 0
	for _, old := range t.local.changes {
		bytes += old.From.Bytes()
	}
	if bytes > maxSettingBytes {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the savepoints of the transaction keep more than %d MiB of settings", maxSettingBytes>>20).
			WithHint("Release those that are not needed.")
	}
	t.local.add(c)
	return nil
}

// DropLocal lets the session's value of a setting apply again, or those of RESET ALL if name is "".
func (t *Transaction) DropLocal(name string) {
	t.mu.do(func() { t.local.drop(func(c Setting) bool { return c.coveredBy(name) }) })
}

// LastingSettings returns the changes that the session is to get if the transaction commits, in order.
func (t *Transaction) LastingSettings() []Setting {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(t.local.changes), func(c Setting) bool { return c.Local })
}

// Settings returns a session's settings with the transaction's own laid over them. It returns base
// itself if there are none. T may be nil.
func (t *Transaction) Settings(base *session.Settings) *session.Settings {
	if t == nil {
		return base
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	l := &t.local
	if t.ended || len(l.changes) == 0 && t.Snapshot.isolation == base.DefaultIsolation && t.readOnly == base.DefaultReadOnly {
		return base
	}
	if l.result == nil || l.base != base {
		l.base, l.result = base, new(*base)
		for _, c := range l.changes {
			_ = l.result.Reset(c.Name, c.From) // SET has checked the name.
		}
		l.result.Limits = base.Limits // Those of a RESET ALL may be out of date.
		l.result.Isolation, l.result.ReadOnly = t.Snapshot.isolation, new(t.readOnly)
	}
	return l.result
}

func (l *localSettings) add(c Setting) {
	c.level = l.level
	l.drop(func(old Setting) bool {
		return old.level == c.level && old.coveredBy(c.Name) && (old.Local || !c.Local)
	})
	l.changes = append(l.changes, c)
}

func (l *localSettings) drop(chosen func(Setting) bool) {
	l.changes, l.result = slices.DeleteFunc(l.changes, chosen), nil
}

// cut removes the levels from at on, and returns their changes.
func (l *localSettings) cut(at int) []Setting {
	n := len(l.changes)
	for n > 0 && l.changes[n-1].level >= at {
		n--
	}
	later := slices.Clone(l.changes[n:])
	l.level = at - 1
	if len(later) > 0 {
		l.changes, l.result = l.changes[:n], nil
	}
	return later
}

// merge moves the changes of the levels from at on into the level before.
func (l *localSettings) merge(at int) {
	for _, c := range l.cut(at) {
		l.add(c)
	}
}

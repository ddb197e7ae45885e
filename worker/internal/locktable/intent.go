package locktable

import (
	"maps"
	"slices"
	"time"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
)

// WrittenKeys are the primary keys that a write stores in one tablet. The Table never calls its methods, which may read
// the store.
type WrittenKeys interface {
	// HasAny reports whether the write has one of some keys.
	HasAny(keys [][]byte) (bool, error)
	// SharesKeyWith reports whether the write has a key that a transaction has staged.
	SharesKeyWith(txn string) (bool, error)
	// ReplacedAmong returns those of some committed rows that the write replaces, and their keys if it has a list.
	ReplacedAmong(rows *roaring64.Bitmap) (replaced *roaring64.Bitmap, keys [][]byte, _ error)
}

// Phase is how far the write of an Intent has come.
type Phase int

const (
	// Waiting is the phase of a write that may still wait for locks. A transaction may pass it, or they could deadlock.
	Waiting Phase = iota
	// Committing is the phase of a write that waits for no lock on the tablet. A transaction must await its outcome.
	Committing
)

// Intent says that a write is about to store some keys without locks on them. Intents do not conflict with each other,
// because the tablet's log orders their writes.
type Intent struct {
	Txn    string // the id under which the write commits
	Owner  string // of the write's locks, if it has any
	Tablet catalog.TabletID
	Keys   WrittenKeys
	Phase  Phase
	// Over is closed when the intent ends or leaves the phase. The Table sets it.
	Over <-chan struct{}
}

type intent struct {
	Intent
	over      chan struct{}
	renewedAt time.Time
	passedBy  map[string]bool // the owners that no longer yield to it
}

// SetIntent publishes an intent, or moves it to another phase. It lasts until EndIntent, or until the lease of its owner ends.
func (t *Table) SetIntent(to Intent) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.intents[to.Tablet] == nil {
		t.intents[to.Tablet] = map[string]*intent{}
	}
	i := t.intents[to.Tablet][to.Txn]
	switch {
	case i == nil:
		i = &intent{over: make(chan struct{})}
		t.intents[to.Tablet][to.Txn] = i
	case i.Phase != to.Phase:
		close(i.over)
		i.over = make(chan struct{})
	}
	to.Over = i.over
	i.Intent, i.renewedAt = to, t.now()
}

// Intent returns the intent of a write, if it has one.
func (t *Table) Intent(id catalog.TabletID, txn string) (_ Intent, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := t.intents[id][txn]; i != nil {
		return i.Intent, true
	}
	return Intent{}, false
}

// EndIntent removes the intent of a write, if it has one.
func (t *Table) EndIntent(id catalog.TabletID, txn string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.endIntent(id, txn)
}

func (t *Table) endIntent(id catalog.TabletID, txn string) {
	i := t.intents[id][txn]
	if i == nil {
		return
	}
	close(i.over)
	delete(t.intents[id], txn)
	if len(t.intents[id]) == 0 {
		delete(t.intents, id)
	}
}

// IntentsOfOthers lists the intents of other owners in one phase. Of the Waiting ones, it omits those that the owner has
// passed, and those that wait for the owner.
func (t *Table) IntentsOfOthers(id catalog.TabletID, owner string, phase Phase) (list []Intent) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, i := range t.intents[id] {
		if i.Owner == owner || i.Phase != phase {
			continue
		}
		if phase == Committing || !i.passedBy[owner] && !t.waitsFor(id, i.Owner, owner) {
			list = append(list, i.Intent)
		}
	}
	return list
}

// waitsFor reports whether a holder blocks a queued request of another owner.
func (t *Table) waitsFor(id catalog.TabletID, waiting, holder string) bool {
	h := t.held(id, holder)
	return h != nil && slices.ContainsFunc(t.tablets[id].queue, func(w *waiter) bool { return w.Owner == waiting && h.blocks(w.Request) })
}

// Pass notes that an owner has stopped yielding to a Waiting intent.
func (t *Table) Pass(passed Intent, owner string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := t.intents[passed.Tablet][passed.Txn]
	if i == nil {
		return
	}
	if i.passedBy == nil {
		i.passedBy = map[string]bool{}
	}
	i.passedBy[owner] = true
}

func (t *Table) renewIntents(owners []string) {
	for _, all := range t.intents {
		for _, i := range all {
			if slices.Contains(owners, i.Owner) {
				i.renewedAt = t.now()
			}
		}
	}
}

// expireIntents ends the intents that were last renewed before a time. The others forget the owners that have expired.
func (t *Table) expireIntents(oldest time.Time) {
	for id, all := range t.intents {
		for txn, i := range all {
			if i.renewedAt.Before(oldest) {
				t.endIntent(id, txn)
			}
			maps.DeleteFunc(i.passedBy, func(owner string, _ bool) bool { return t.renewedAt[owner].IsZero() })
		}
	}
}

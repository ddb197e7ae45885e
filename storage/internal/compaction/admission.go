package compaction

import (
	"slices"
	"sync"

	"skein/catalog"
)

// Admission bounds the merges of a store that last several turns, because each keeps its output on disk beside its input.
// Large and small merges are counted apart, so that the small ones never wait for the large. It is safe for concurrent use.
type Admission struct {
	most  int // of each kind
	turns *Queue

	mu       sync.Mutex
	admitted []*Claim
	waiting  map[catalog.TabletID]bool
}

// Claim describes a merge of several turns.
type Claim struct {
	Tablet catalog.TabletID
	Bytes  int64
	Large  bool
	// Failed returns an error once the tablet has stopped. It then gets no turn in which to release the claim.
	Failed func() error
}

// NewAdmission admits the given number of large merges, and as many small ones.
func NewAdmission(most int, turns *Queue) *Admission {
	return &Admission{most: most, turns: turns, waiting: map[catalog.TabletID]bool{}}
}

// Admit reports whether a merge may begin. Several must fit into room together. A refused tablet gets a turn at the next Release.
func (a *Admission) Admit(c *Claim, room int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.admitted = slices.DeleteFunc(a.admitted, func(o *Claim) bool { return o.Failed() != nil })
	alike, bytes := 0, c.Bytes
	for _, o := range a.admitted {
		if bytes += o.Bytes; o.Large == c.Large {
			alike++
		}
	}
	if alike >= a.most || len(a.admitted) > 0 && bytes > room {
		a.waiting[c.Tablet] = true
		return false
	}
	a.admitted = append(a.admitted, c)
	return true
}

// Release ends an admitted merge.
func (a *Admission) Release(c *Claim) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.admitted = slices.DeleteFunc(a.admitted, func(o *Claim) bool { return o == c })
	for id := range a.waiting {
		a.turns.Request(id)
	}
	clear(a.waiting)
}

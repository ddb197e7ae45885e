// Package advisory is the table of advisory locks, a deterministic part of the meta group's state machine.
//
// A claim is a session's hold on a lock, or its place in the queue. Each claim belongs to the lease of a gateway, and
// ends with it. The gateway counts re-entries, and knows when a transaction's locks end.
package advisory

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// MaxClaims bounds the held and awaited locks of a cluster. It decides the outcome of log entries.
const MaxClaims = 100_000

// Record is the kind of the table's records.
const Record = 'A'

// Journal receives the changed records.
type Journal interface {
	Write(kind byte, number uint64, value any)
	Erase(kind byte, number uint64)
}

// record has one field set. A lease's number is below those of its claims, and Last has the number 0.
type record struct {
	Last  uint64 `json:"last,omitempty"`
	Lease *lease `json:"lease,omitempty"`
	Claim *Claim `json:"claim,omitempty"`
}

type lease struct {
	Number uint64   `json:"number"`
	Nonce  string   `json:"nonce"`
	Seq    uint64   `json:"seq"`              // of the last Update
	Full   []uint64 `json:"full,omitempty"`   // the requests of that Update that found no room
	Grants uint64   `json:"grants,omitempty"` // see Grants.Count

	claims map[uint64]*Claim // by Request.ID
}

// id includes the number, so that a delayed Open cannot revive a lease.
func (l *lease) id() string { return fmt.Sprintf("%s.%d", l.Nonce, l.Number) }

// Claim is a lock that a session holds or awaits.
type Claim struct {
	Request
	Number  uint64 `json:"number"` // grows in the order of arrival
	Lease   string `json:"lease"`
	Granted bool   `json:"granted,omitempty"`
	Grant   uint64 `json:"grant,omitempty"` // the lease's Grants.Count when a wait ended
}

func (c *Claim) sameSession(o *Claim) bool { return c.PID == o.PID && c.Lease == o.Lease }

// Queue has the claims of one key, in the order of arrival.
type Queue []*Claim

// Blockers yields the conflicting holders and earlier waiters of a claim. A session that holds the key in another mode
// does not queue behind waiters, because they wait for it.
func (q Queue) Blockers(c *Claim) func(yield func(*Claim) bool) {
	return func(yield func(*Claim) bool) {
		conflicts := func(o *Claim) bool { return !c.sameSession(o) && !(c.Shared && o.Shared) }
		holds := false
		for _, o := range q {
			if holds = holds || o.Granted && c.sameSession(o); o.Granted && conflicts(o) && !yield(o) {
				return
			}
		}
		for _, o := range q {
			if holds || o.Number >= c.Number || !o.Granted && conflicts(o) && !yield(o) {
				return
			}
		}
	}
}

// blocker returns the first of Blockers, which is a holder if there is one, or nil.
func (q Queue) blocker(c *Claim) *Claim {
	for o := range q.Blockers(c) {
		return o
	}
	return nil
}

// Table is not safe for concurrent use.
type Table struct {
	journal Journal
	last    uint64 // the last number of a lease or a claim
	leases  map[string]*lease
	queues  map[Key]Queue
	claims  int
	granted bool
}

// NewTable returns an empty Table.
func NewTable(j Journal) *Table {
	return &Table{journal: j, leases: map[string]*lease{}, queues: map[Key]Queue{}}
}

// Load restores a record. Records must be loaded in the order of their numbers.
func (t *Table) Load(value []byte) error {
	var r record
	switch err := json.Unmarshal(value, &r); {
	case err != nil:
		return err
	case r.Lease != nil:
		r.Lease.claims, t.leases[r.Lease.id()] = map[uint64]*Claim{}, r.Lease
	case r.Claim == nil:
		t.last = r.Last
	case t.leases[r.Claim.Lease] == nil:
		return fmt.Errorf("the lease %s of an advisory lock is missing", r.Claim.Lease)
	default:
		t.add(r.Claim)
	}
	return nil
}

func (t *Table) nextNumber() uint64 {
	t.last++
	t.journal.Write(Record, 0, record{Last: t.last})
	return t.last
}

func (t *Table) add(c *Claim) {
	t.leases[c.Lease].claims[c.ID], t.queues[c.Key] = c, append(t.queues[c.Key], c)
	t.claims++
}

// Open starts a lease. LeaseOf then returns its id.
func (t *Table) Open(r *Open) {
	if t.LeaseOf(r) == "" {
		l := &lease{Number: t.nextNumber(), Nonce: r.Nonce, claims: map[uint64]*Claim{}}
		t.leases[l.id()] = l
		t.journal.Write(Record, l.Number, record{Lease: l})
	}
}

// LeaseOf returns the id of the lease that a request has opened, or "".
func (t *Table) LeaseOf(r *Open) string {
	for id, l := range t.leases {
		if l.Nonce == r.Nonce {
			return id
		}
	}
	return ""
}

// Update applies the next update of a lease, and ignores any other.
func (t *Table) Update(r *Update) {
	l := t.leases[r.Lease]
	if l != nil && r.End {
		t.end(l)
	}
	if l == nil || r.End || r.Seq != l.Seq+1 {
		return
	}
	l.Seq, l.Full = r.Seq, nil
	for _, id := range r.Release {
		t.release(l, id)
	}
	for _, request := range r.Acquire {
		c := &Claim{Request: request, Number: t.last + 1, Lease: r.Lease}
		switch c.Granted = t.queues[c.Key].blocker(c) == nil; {
		case l.claims[c.ID] != nil, !c.Granted && !c.Wait:
		case t.claims >= MaxClaims:
			l.Full = append(l.Full, c.ID)
		default:
			t.add(c)
			t.journal.Write(Record, t.nextNumber(), record{Claim: c})
		}
	}
	for _, id := range r.Overtake {
		if c := l.claims[id]; c != nil && !c.Granted {
			if first := t.queues[c.Key].blocker(c); first == nil || !first.Granted {
				t.grant(c)
			}
		}
	}
	t.journal.Write(Record, l.Number, record{Lease: l})
}

func (t *Table) grant(c *Claim) {
	l := t.leases[c.Lease]
	l.Grants++
	c.Granted, c.Grant, t.granted = true, l.Grants, true
	t.journal.Write(Record, l.Number, record{Lease: l})
	t.journal.Write(Record, c.Number, record{Claim: c})
}

func (t *Table) release(l *lease, id uint64) {
	c := l.claims[id]
	if c == nil {
		return
	}
	delete(l.claims, id)
	t.claims--
	t.journal.Erase(Record, c.Number)
	q := slices.DeleteFunc(t.queues[c.Key], func(o *Claim) bool { return o == c })
	t.queues[c.Key] = q
	if len(q) == 0 {
		delete(t.queues, c.Key)
	}
	for _, next := range q {
		if !next.Granted && q.blocker(next) == nil {
			t.grant(next)
		}
	}
}

// Expire ends a lease that was not renewed.
func (t *Table) Expire(r *Expire) {
	if l := t.leases[r.Lease]; l != nil && l.Seq == r.Seq {
		t.end(l)
	}
}

func (t *Table) end(l *lease) {
	for _, id := range slices.Backward(slices.Sorted(maps.Keys(l.claims))) {
		t.release(l, id)
	}
	delete(t.leases, l.id())
	t.journal.Erase(Record, l.Number)
}

// Outcome answers an update that was applied. A lease that has missed updates, in a recovery, counts as ended.
func (t *Table) Outcome(r *Update) Outcome {
	l := t.leases[r.Lease]
	if l == nil || l.Seq != r.Seq {
		return Outcome{Ended: true}
	}
	statuses := make([]Status, len(r.Acquire))
	for i, request := range r.Acquire {
		switch c := l.claims[request.ID]; {
		case c != nil && c.Granted:
			statuses[i] = Granted
		case c != nil:
			statuses[i] = Waiting
		case slices.Contains(l.Full, request.ID):
			statuses[i] = Full
		}
	}
	return Outcome{Statuses: statuses}
}

// Grants answers an Await without waiting.
func (t *Table) Grants(r Await) Grants {
	g := Grants{Count: r.After}
	if l := t.leases[r.Lease]; l != nil && l.Grants > r.After {
		g.Count = l.Grants
		for id, c := range l.claims {
			if c.Grant > r.After {
				g.Claims = append(g.Claims, id)
			}
		}
	}
	return g
}

// TakeGranted reports whether a wait has ended since the last call.
func (t *Table) TakeGranted() (granted bool) {
	granted, t.granted = t.granted, false
	return granted
}

// Holds reports whether all claims of a Token exist.
func (t *Table) Holds(token string) bool {
	lease, claims, _ := strings.Cut(token, " ")
	l := t.leases[lease]
	return l != nil && !slices.ContainsFunc(strings.Fields(claims), func(text string) bool {
		id, err := strconv.ParseUint(text, 10, 64)
		return err != nil || l.claims[id] == nil
	})
}

// Leases returns, for each lease, the request that would expire it now.
func (t *Table) Leases() (list []Expire) {
	for _, id := range slices.Sorted(maps.Keys(t.leases)) {
		list = append(list, Expire{Lease: id, Seq: t.leases[id].Seq})
	}
	return list
}

// List returns copies of the claims, in the order of arrival.
func (t *Table) List(r List) (list []*Claim) {
	for _, q := range t.queues {
		if !r.Contended || slices.ContainsFunc(q, func(c *Claim) bool { return !c.Granted }) {
			for _, c := range q {
				list = append(list, new(*c))
			}
		}
	}
	slices.SortFunc(list, func(a, b *Claim) int { return cmp.Compare(a.Number, b.Number) })
	return list
}

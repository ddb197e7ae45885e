package advisory

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

type records map[uint64][]byte

func (r records) Write(_ byte, number uint64, value any) { r[number], _ = json.Marshal(value) }
func (r records) Erase(_ byte, number uint64)            { delete(r, number) }

func openLease(table *Table, nonce string) string {
	table.Open(&Open{nonce})
	return table.LeaseOf(&Open{nonce})
}

// Random updates, delayed duplicates and expiries never give a lock two holders, or leave a free one awaited.
func TestRandomHistories(t *testing.T) {
	stored, random := records{}, rand.New(rand.NewPCG(1, 2))
	table := NewTable(stored)
	var sent []*Update
	for id := range uint64(2000) {
		l := table.leases[openLease(table, fmt.Sprint(random.IntN(3)))]
		u := &Update{Lease: l.id(), Seq: l.Seq + 1, Overtake: []uint64{id - random.Uint64N(9)}}
		u.Release = slices.DeleteFunc(slices.Sorted(maps.Keys(l.claims)), func(uint64) bool { return random.IntN(4) > 0 })
		u.Acquire = []Request{{ID: id, PID: random.Uint32N(3), Lock: Lock{Key{Value: random.Int64N(2)}, random.IntN(2) == 0}, Wait: random.IntN(3) > 0}}
		table.Update(u)
		if sent = append(sent, u); random.IntN(30) == 0 {
			if table.Expire(&Expire{u.Lease, u.Seq}); openLease(table, l.Nonce) == u.Lease || !table.Outcome(u).Ended {
				t.Fatalf("step %d: the lease has outlived its expiry", id)
			}
		}
		restored := NewTable(stored)
		for _, number := range slices.Sorted(maps.Keys(stored)) {
			if err := restored.Load(stored[number]); err != nil {
				t.Fatal(err)
			}
		}
		table.Update(sent[len(sent)-1-random.IntN(min(len(sent), 20))])
		table.Expire(&Expire{u.Lease, u.Seq - 1})
		if table.TakeGranted(); !reflect.DeepEqual(restored, table) {
			t.Fatalf("step %d: a late request has had an effect, or the records differ from the state", id)
		}
		for _, q := range table.queues {
			for _, c := range q {
				rival := func(o *Claim) bool { return o.Granted && !c.sameSession(o) && !(c.Shared && o.Shared) }
				if c.Granted && slices.ContainsFunc(q, rival) || !slices.ContainsFunc(q, func(o *Claim) bool { return o.Granted }) {
					t.Fatalf("step %d: claim %+v", id, c)
				}
			}
		}
	}
}

func TestTableIsBounded(t *testing.T) {
	table := NewTable(records{})
	u := &Update{Lease: openLease(table, "a"), Seq: 1}
	for id := range uint64(MaxClaims + 1) {
		u.Acquire = append(u.Acquire, Request{ID: id, Lock: Lock{Key: Key{Value: int64(id)}}})
	}
	table.Update(u)
	if got := table.Outcome(u).Statuses[MaxClaims-1:]; !slices.Equal(got, []Status{Granted, Full}) {
		t.Errorf("the last statuses are %v", got)
	}
}

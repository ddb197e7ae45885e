package sessionrecord

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"testing"
)

type memoryJournal map[uint64]any

func (j memoryJournal) Write(_ byte, number uint64, value any) { j[number] = value }
func (j memoryJournal) Erase(_ byte, number uint64)            { delete(j, number) }

func TestDelayedPutDoesNothing(t *testing.T) {
	stored := memoryJournal{}
	table, first := NewTable(stored), &Put{Record{Key: "k", Gateway: "a"}}
	table.Put(first)
	table.Put(&Put{Record{Key: "k", Version: 1, Gateway: "b", State: State{Transaction: true}}})
	table.Put(first)
	const want = `{"key":"k","version":2,"gateway":"b","transaction":true}`
	if got, err := json.Marshal(stored[2]); string(got) != want || err != nil || len(stored) != 1 {
		t.Errorf("the journal has %v, encoded as %s, %v", stored, got, err)
	}
}

func TestEvictionContinuesAfterLoad(t *testing.T) {
	stored := memoryJournal{}
	table := NewTable(stored)
	for i := range maxStateful + maxStateless {
		table.Put(&Put{Record{Key: strconv.Itoa(i), State: State{Objects: i < maxStateful}}})
	}
	table.Put(&Put{table.Find("0")})
	table = NewTable(stored)
	for _, number := range slices.Sorted(maps.Keys(stored)) {
		encoded, _ := json.Marshal(stored[number])
		if err := table.Load(encoded); err != nil {
			t.Fatal(err)
		}
	}
	table.Put(&Put{Record{Key: "stateless"}})
	table.Put(&Put{Record{Key: "stateful", State: State{Transaction: true}}})
	for key, want := range map[string]bool{"0": true, "1": false, "2": true, strconv.Itoa(maxStateful): false, "stateless": true} {
		if got := table.Find(key).Version != 0; got != want {
			t.Errorf("record %s exists: %t", key, got)
		}
	}
	if len(stored) != maxStateful+maxStateless {
		t.Errorf("%d records are stored", len(stored))
	}
}

func TestAFloodEvictsOnlyItsOwnUser(t *testing.T) {
	table := NewTable(memoryJournal{})
	table.Put(&Put{Record{Key: "ann.0", State: State{Transaction: true}}})
	for i := range maxStateful {
		table.Put(&Put{Record{Key: "bob." + strconv.Itoa(i), State: State{Objects: true}}})
	}
	for key, want := range map[string]bool{"ann.0": true, "bob.0": false, "bob.1": true} {
		if got := table.Find(key).Version != 0; got != want {
			t.Errorf("record %s exists: %t", key, got)
		}
	}
}

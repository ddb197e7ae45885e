package storage

import (
	"testing"

	"skein/catalog"
	"skein/storage/internal/command"
	"skein/storage/internal/vectortest"
)

func TestFenceStopsOlderEpochs(t *testing.T) {
	table := vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt)
	tab := numberedTablet(t, openQuiet(t, t.TempDir(), Options{}), table, 1)
	part := func(key int64) []byte { return encoded(t, table, vectortest.IntsBatch(key)).Parts()[0] }
	for i, step := range []struct {
		command Command
		version byte // only commands with an epoch need the new format
		want    Outcome
	}{
		{Stage{Txn: "prepared", Parts: 1, Data: part(1)}, 3, Staged},
		{Prepare{Txn: "prepared", Segments: 1, Primary: 9}, 3, Prepared},
		{Stage{Txn: "staged", Parts: 1, Data: part(2)}, 3, Staged},
		{Fence{Epoch: 7}, 4, Prepared},
		{Prepare{Txn: "staged", Segments: 1, Primary: 9}, 3, Aborted},
		{Commit{Txn: "prepared", Segments: 1, Timestamp: 20}, 3, Committed},
		{Fence{Epoch: 5}, 4, Committed},
		{Commit{Txn: "late", Timestamp: 30, Inline: part(3), Epoch: 6}, 4, Aborted},
		{Commit{Txn: "current", Timestamp: 30, Inline: part(4), Epoch: 7}, 4, Committed},
		{Prepare{Txn: "empty", Primary: 9, Epoch: 7}, 4, Prepared},
	} {
		entry, err := command.Encode(step.command)
		if err != nil || entry[0] != step.version {
			t.Fatalf("step %d: entry %.2x, %v", i, entry, err)
		}
		decoded, err := command.Decode(entry)
		if err != nil {
			t.Fatal(err)
		}
		if got := apply(t, tab, decoded)[0]; got.Outcome != step.want {
			t.Fatalf("step %d: %+v, want %s", i, got, step.want)
		}
	}
	stored, err := tab.load(tab.state.local.space)
	if err != nil || stored.replicated.counters.fence != 7 || tab.Rows() != 2 {
		t.Fatalf("stored state %+v with %d rows, %v", stored, tab.Rows(), err)
	}
}

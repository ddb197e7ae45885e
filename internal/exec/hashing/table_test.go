package hashing

import (
	"context"
	"errors"
	"testing"

	"skein/internal/exec/mem"
	"skein/sqlstate"
)

// A query that is cancelled gets no more memory, and what moves much of it stops in
// the middle and leaves things as they were.
func TestBudgetEndsWithItsQuery(t *testing.T) {
	reason := sqlstate.New(sqlstate.QueryCanceled, "enough of it")
	node := mem.NewBudget("node", 0, nil)
	cancelled := func() (*mem.Account, context.CancelCauseFunc) {
		ctx, cancel := context.WithCancelCause(t.Context())
		return mem.NewBudget("operator", 0, mem.NewBudget("query", 0, node).Until(ctx)).Account("a test"), cancel
	}

	acct, cancel := cancelled()
	if err := acct.Reserve(10); err != nil {
		t.Fatal(err)
	}
	cancel(reason)
	if err := acct.Reserve(1); !errors.Is(err, reason) {
		t.Errorf("after the end of its query a reservation gives %v", err)
	}
	acct.Close()

	acct, cancel = cancelled()
	pieces, done := 0, 0
	values := make([]uint64, 5*mem.ChunkBytes/8)
	err := mem.InChunks(acct, values, func(from int, piece []uint64) {
		if from != done {
			t.Errorf("piece %d begins at %d instead of %d", pieces, from, done)
		}
		done += len(piece)
		if pieces++; pieces == 2 {
			cancel(reason)
		}
	})
	if !errors.Is(err, reason) || pieces != 2 {
		t.Errorf("work on memory ended after %d pieces with %v", pieces, err)
	}

	acct, cancel = cancelled()
	table := &wordTable{acct: acct, nullID: -1}
	keys := func(n int) *KeyEncoder {
		k := &KeyEncoder{n: n, words: make([]uint64, n), hashes: make([]uint64, n)}
		for i := range k.words {
			k.words[i] = uint64(i)
		}
		k.hashWords()
		return k
	}
	first := keys(mem.ChunkBytes / 8)
	if err := table.Reserve(first); err != nil {
		t.Fatal(err)
	}
	table.Upsert(first, make([]int32, first.n), nil)
	held, slots := acct.Held(), len(table.slots)
	cancel(reason)
	if err := table.Reserve(keys(slots)); !errors.Is(err, reason) || len(table.slots) != slots || acct.Held() != held {
		t.Errorf("a table grew from %d to %d slots and %d to %d bytes, error %v", slots, len(table.slots), held, acct.Held(), err)
	}
	acct.Close()
	if used := node.Used(); used != 0 {
		t.Errorf("%d bytes are not given back", used)
	}
}

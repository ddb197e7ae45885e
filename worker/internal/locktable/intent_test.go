package locktable

import (
	"testing"
	"time"
)

func isOver(i Intent) bool {
	select {
	case <-i.Over:
		return true
	default:
		return false
	}
}

func TestAWaitingIntentLetsItsBlockersPass(t *testing.T) {
	table := New(time.Now, counter())
	write := Intent{Txn: "w", Owner: "w", Tablet: 1, Phase: Waiting}
	table.SetIntent(write)
	table.Try(rows("holder", 1))
	wait := rows("w", 1)
	wait.Transient = true
	queue(t.Context(), table, wait)
	table.Pass(write, "patient")
	for owner, want := range map[string]int{"w": 0, "holder": 0, "patient": 0, "new": 1} {
		if got := table.IntentsOfOthers(1, owner, Waiting); len(got) != want {
			t.Errorf("%s yields to %v", owner, got)
		}
	}
	waiting, _ := table.Intent(1, "w")
	write.Phase = Committing
	table.SetIntent(write)
	for _, owner := range []string{"holder", "patient", "new"} {
		if got := table.IntentsOfOthers(1, owner, Committing); len(got) != 1 || isOver(got[0]) || !isOver(waiting) {
			t.Errorf("%s awaits %v", owner, got)
		}
	}
}

func TestAnIntentEndsWithItsLease(t *testing.T) {
	now := time.Now()
	table := New(func() time.Time { return now }, counter())
	var all []Intent
	for _, owner := range []string{"alive", "silent"} {
		table.SetIntent(Intent{Txn: owner + "~commit2", Owner: owner, Tablet: 1, Phase: Committing})
		i, _ := table.Intent(1, owner+"~commit2")
		all = append(all, i)
	}
	now = now.Add(time.Minute)
	table.Renew("alive")
	if table.Expire(time.Second); isOver(all[0]) || !isOver(all[1]) {
		t.Errorf("the renewed intent has ended: %t, and the other: %t", isOver(all[0]), isOver(all[1]))
	}
	if table.EndIntent(1, all[0].Txn); !isOver(all[0]) || len(table.intents) > 0 {
		t.Errorf("%v are left", table.intents)
	}
}

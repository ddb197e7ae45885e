package locktable

import (
	"testing"
	"time"
)

func TestClosedTabletAdmitsOnlyItsWriters(t *testing.T) {
	now := time.Now()
	table := New(func() time.Time { return now }, counter())
	table.Join(Writer{Tablet: 1, Owner: "early", Version: 7})
	table.Close(1, "alter", 7, time.Second)
	if table.Join(Writer{Tablet: 1, Owner: "late", Version: 7}) || !table.Join(Writer{Tablet: 1, Owner: "early", Version: 7}) || !table.Join(Writer{Tablet: 1, Owner: "urgent", Version: 7, Anyway: true}) || !table.Join(Writer{Tablet: 2, Owner: "late", Version: 7}) {
		t.Fatal("the wrong writers have joined")
	}
	granted := queue(t.Context(), table, &Request{Owner: "alter", Tablet: 1, Transient: true, Writers: true})
	if table.ReleaseAll("early"); len(table.Waits()) != 1 {
		t.Errorf("the waits are %v", table.Waits())
	}
	if table.ReleaseAll("urgent"); !<-granted || !table.Join(Writer{Tablet: 1, Owner: "next version", Version: 8}) {
		t.Error("the tablet is not free after its writers")
	}
	if now = now.Add(time.Second); !table.Join(Writer{Tablet: 1, Owner: "late", Version: 7}) {
		t.Error("the tablet stays closed")
	}
}

func TestEvictionSparesTheOwnerAndChildren(t *testing.T) {
	table, key := New(time.Now, counter()), [][]byte{{1}}
	table.Try(rows("alter", 1))
	table.Try(rows("doomed", 2))
	table.Try(&Request{Owner: "child", Tablet: 1, SharedKeys: key})
	granted := queue(t.Context(), table, rows("behind", 2))
	table.Evict(1, "alter")
	if !<-granted || !table.Try(rows("alter", 2)) || table.Try(rows("other", 1)) || table.Try(&Request{Owner: "alter", Tablet: 1, Keys: key}) {
		t.Error("the wrong locks were freed")
	}
}

func TestASealHasOneOwnerAndAdmitsNoWriter(t *testing.T) {
	table := New(time.Now, counter())
	seal := func(owner string, preempt bool) bool {
		return table.Seal(&Request{Owner: owner, Tablet: 1, Transient: true, Writers: true, Preempt: preempt}, 7, time.Hour)
	}
	table.Join(Writer{Tablet: 1, Owner: "protected", Version: 7, Protected: true})
	table.Join(Writer{Tablet: 1, Owner: "other", Version: 7})
	if seal("drop", true) {
		t.Fatal("a protected writer was preempted")
	}
	if table.ReleaseAll("protected"); seal("drop", false) || !seal("drop", true) || seal("alter", true) {
		t.Fatal("the seal must wait for a writer unless it preempts that, and must exclude another seal")
	}
	urgent := Writer{Tablet: 1, Owner: "urgent", Version: 7, Anyway: true}
	if table.Close(1, "alter", 7, 0); table.Join(urgent) {
		t.Error("a writer has passed the seal")
	}
	if table.Close(1, "drop", 7, time.Hour); !table.Join(urgent) {
		t.Error("the seal has outlasted a closure of its owner")
	}
}

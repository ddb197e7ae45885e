package locktable

import (
	"testing"
	"time"
)

func TestClosedTabletAdmitsOnlyItsWriters(t *testing.T) {
	now := time.Now()
	table := New(func() time.Time { return now }, counter())
	table.Join(1, "early", 7, false)
	table.Close(1, 7, time.Second)
	if table.Join(1, "late", 7, false) || !table.Join(1, "early", 7, false) || !table.Join(1, "urgent", 7, true) || !table.Join(2, "late", 7, false) {
		t.Fatal("the wrong writers have joined")
	}
	granted := queue(t.Context(), table, &Request{Owner: "alter", Tablet: 1, Transient: true, Writers: true})
	if table.ReleaseAll("early"); len(table.Waits()) != 1 {
		t.Errorf("the waits are %v", table.Waits())
	}
	if table.ReleaseAll("urgent"); !<-granted || !table.Join(1, "next version", 8, false) {
		t.Error("the tablet is not free after its writers")
	}
	if now = now.Add(time.Second); !table.Join(1, "late", 7, false) {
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

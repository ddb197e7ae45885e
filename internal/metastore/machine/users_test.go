package machine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"skein/internal/metastore"
	"skein/sqlstate"
)

func TestMetaUsers(t *testing.T) {
	s := NewState()
	n := 0
	put := func(name string, create bool, superuser *bool, hash *string) metastore.Answer {
		n++
		return applyTo(t, s, metastore.CmdPutUser, metastore.PutUser{RequestID: fmt.Sprint("r", n), Name: name, Create: create, Superuser: superuser, PasswordHash: hash})
	}
	drop := func(name string) metastore.Answer {
		n++
		return applyTo(t, s, metastore.CmdDropUser, metastore.DropUser{RequestID: fmt.Sprint("r", n), Name: name})
	}
	yes, no, first, second, none := true, false, "hash 1", "hash 2", ""
	// No user could create other users.
	mustReject(t, put("ann", true, nil, &first), sqlstate.ObjectInUse)
	mustReject(t, put("ann", true, &yes, nil), sqlstate.ObjectInUse)
	mustAccept(t, put("ann", true, &yes, &first))
	for _, reserved := range []string{"", "pg_x", "public", "anonymous", "gateway", "operator", "node 1"} {
		mustReject(t, put(reserved, true, nil, nil), sqlstate.ReservedName)
	}
	mustReject(t, put("nul\x00", true, nil, nil), sqlstate.InvalidByteSequence)
	long := strings.Repeat("x", 1024+1)
	mustReject(t, put("bob", true, nil, &long), sqlstate.InvalidParameter)
	mustReject(t, put("ann", true, nil, &first), sqlstate.DuplicateObject)
	mustReject(t, put("bob", false, nil, &first), sqlstate.UndefinedObject)
	mustReject(t, drop("bob"), sqlstate.UndefinedObject)
	mustAccept(t, put("bob", true, nil, nil))
	before := s.Snapshot()
	for _, last := range []metastore.Answer{drop("ann"), put("ann", false, &no, nil), put("ann", false, nil, &none)} {
		mustReject(t, last, sqlstate.ObjectInUse)
	}
	ann, _ := s.Snapshot().User("ann")
	mustAccept(t, put("ann", false, nil, &second))
	changed, ok := s.Snapshot().User("ann")
	if !ok || changed.PasswordHash != second || changed.Credential <= ann.Credential || changed.ID != ann.ID || !changed.Superuser {
		t.Errorf("%+v after %+v", changed, ann)
	}
	if old, _ := before.User("ann"); old != ann {
		t.Errorf("an earlier snapshot has changed to %+v", old)
	}
	mustAccept(t, put("bob", false, &yes, &first))
	mustAccept(t, drop("ann"))
	mustAccept(t, put("ann", true, nil, nil))
	if again, _ := s.Snapshot().User("ann"); again.ID == ann.ID || again.Superuser {
		t.Errorf("the user made anew is %+v", again)
	}
	if _, ok := s.Snapshot().User("nobody"); ok {
		t.Error("found a user that there is not")
	}
	again := NewState()
	order, records := s.TakeDirty()
	for _, key := range order {
		if records[key] == nil {
			continue
		}
		if err := again.Load([]byte(key), records[key]); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(s.Snapshot().Users, again.Snapshot().Users); diff != "" || again.Counters != s.Counters {
		t.Error(diff, again.Counters, s.Counters)
	}
}

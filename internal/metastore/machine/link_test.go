package machine

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/uuid"

	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sqlstate"
)

func TestSignOn(t *testing.T) {
	v := newVersioned(t)
	apply := func(request metastore.Request) metastore.Answer {
		return applyTo(t, v.State, request.Command(), metastore.Identified(request, uuid.NewString))
	}
	signOn := func(name string, at int64, roles ...string) metastore.Answer {
		return apply(metastore.SignOn{Name: name, Create: true, Token: metastore.Link{Issuer: "i", Subject: name, IssuedAt: at, Roles: roles, Groups: fmt.Sprint(roles)}})
	}
	has := func(role string) bool { return v.Snapshot().AccessOf("ann").Is(role) }
	role := metastore.PutUser{Name: "readers", Create: true, NoLogin: new(true)}
	mustAccept(t, apply(role))
	v.refused(signOn("ann", 1), "finalized")
	v.refused(apply(metastore.LinkUser{Name: "readers"}), "finalized")
	v.workers(4, 3, 1, 2, 3)
	mustAccept(t, v.finalize())
	v.workers(4, 4, 1, 2, 3)
	mustReject(t, signOn("ann", 1), sqlstate.ObjectInUse) // No superuser has a password.
	mustAccept(t, apply(metastore.PutUser{Name: "admin", Create: true, Superuser: new(true), PasswordHash: new("hash")}))

	first := mustAccept(t, signOn("ann", 10, "readers", "missing", "ann"))
	if c := first.Link; !c.Created || !c.Linked || !slices.Equal(c.Granted, []string{"readers"}) || len(c.Skipped) != 2 {
		t.Errorf("the first login: %+v", c)
	}
	before := v.Snapshot()
	if next := mustAccept(t, signOn("ann", 20, "readers")); next.Version != first.Version || next.Link.Changed() {
		t.Errorf("a login that changes nothing: version %d after %d, %+v", next.Version, first.Version, next.Link)
	}
	if ann, _ := before.User("ann"); ann.Link.IssuedAt != 10 {
		t.Errorf("an earlier snapshot has changed to %+v", ann.Link)
	}

	// A role that is dropped and created again is no longer the provider's.
	mustAccept(t, apply(metastore.DropUser{Name: "readers"}))
	if ann, _ := v.Snapshot().User("ann"); len(ann.Link.Roles) > 0 {
		t.Errorf("the link names a dropped role: %+v", ann.Link)
	}
	mustAccept(t, apply(role))
	mustAccept(t, apply(metastore.ChangeAccess{Change: privilege.Change{Action: privilege.OnRoles, Roles: []string{"readers"}, Grantees: []string{"ann"}}}))
	mustAccept(t, signOn("ann", 30, privilege.Backup))
	if !has("readers") || !has(privilege.Backup) {
		t.Error("a role is missing")
	}
	mustAccept(t, signOn("ann", 30))
	if mustAccept(t, signOn("ann", 30, privilege.Backup)); has(privilege.Backup) {
		t.Error("a token of the same second has brought a role back")
	}

	// The tokens of the last 1,000 dropped users stay refused.
	for i := range 1001 {
		mustAccept(t, signOn(fmt.Sprint("u", i), 5))
		mustAccept(t, apply(metastore.DropUser{Name: fmt.Sprint("u", i)}))
	}
	mustAccept(t, signOn("u0", 5))
	mustReject(t, signOn("u1", 5), sqlstate.InvalidAuthorization)
	mustAccept(t, signOn("u1", 6))
}

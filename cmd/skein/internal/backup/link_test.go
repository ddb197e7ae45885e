package backup

import (
	"slices"
	"testing"

	"skein/internal/metastore"
)

func TestNoUserCanBeClaimedDuringARestore(t *testing.T) {
	const (
		locked = `ROLE "ann" NOLOGIN NOSUPERUSER PASSWORD NULL`
		link   = `SECURITY LABEL FOR oidc ON ROLE "ann" IS '{"issuer":"i","subject":"ann"}'`
		unlink = `SECURITY LABEL FOR oidc ON ROLE "ann" IS NULL`
		lock   = `ALTER ROLE "ann" NOLOGIN`
		unlock = `ALTER ROLE "ann" LOGIN`
	)
	own, other := &metastore.Link{Issuer: "i", Subject: "ann"}, &metastore.Link{Issuer: "i", Subject: "eve"}
	ann := func(u metastore.User) []metastore.User { u.Name = "ann"; return []metastore.User{u} }
	linked, foreign, local := ann(metastore.User{Link: own}), ann(metastore.User{Link: other}), ann(metastore.User{PasswordHash: "h"})
	for name, c := range map[string]struct {
		backup, target []metastore.User
		want           script
	}{
		"new":             {linked, nil, script{"CREATE " + locked, link, unlock}},
		"may not log in":  {ann(metastore.User{Link: own, NoLogin: true}), nil, script{"CREATE " + locked, link}},
		"had a password":  {linked, local, script{"ALTER " + locked, link, unlock}},
		"another account": {linked, foreign, script{lock, unlink, "ALTER " + locked, link, unlock}},
		"gets a password": {local, foreign, script{lock, unlink, `ALTER ROLE "ann" LOGIN NOSUPERUSER PASSWORD 'h'`}},
		"unchanged":       {linked, linked, nil},
	} {
		r := &restore{
			Options:   Options{Replace: true},
			selection: &selection{source: &metastore.MetaSnapshot{Users: c.backup}},
			target:    &metastore.MetaSnapshot{Users: c.target},
		}
		var got script
		r.addRoles(&got, "admin")
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

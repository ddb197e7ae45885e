package sessionctx

import (
	"testing"
	"time"

	"skein/gateway/session"
	"skein/internal/metastore"
)

func TestLostObjects(t *testing.T) {
	k, s := newCleaner(nil, nil), new(session.Session)
	for _, step := range []struct {
		what               string
		lapses             int
		expired, has, lost bool
	}{
		{what: "created", has: true},
		{what: "dropped by the client"},
		{what: "none at an expiry", expired: true},
		{what: "created again", lapses: 1, has: true},
		{what: "kept through an expiry", lapses: 2, has: true},
		{what: "gone during an expiry", lapses: 2, expired: true, lost: true},
		{what: "gone after an expiry", lapses: 3, lost: true},
	} {
		if k.lapses, k.until = step.lapses, time.Now(); !step.expired {
			k.until = k.until.Add(metastore.GatewayLeaseLife)
		}
		if lost := k.lostObjects(s, func(*session.Session) bool { return step.has }); lost != step.lost {
			t.Errorf("%s: lost is %t", step.what, lost)
		}
	}
}

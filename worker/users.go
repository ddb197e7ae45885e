package worker

import (
	"maps"

	"skein/flightproto"
	"skein/internal/base/fairshare"
)

// smallWrites is the user of the rows that travel in a commit. They share one account, so no load can shut them out.
var smallWrites fairshare.User

// userOf returns the user for whom a request works. claims is nil if the worker requires no envelopes.
func userOf(claims *flightproto.Claims, weight uint32) fairshare.User {
	user := fairshare.User{Weight: int(weight)}
	if claims != nil {
		user.Name = claims.User
	}
	return user
}

// mayReclaim reports whether a user may register n fragments beyond the limit, because others have more than their shares.
// The caller holds mu.
func (r *registry) mayReclaim(user fairshare.User, n int) bool {
	holdings := map[string]fairshare.Holding{user.Name: {User: user}}
	for _, q := range r.queries {
		h := holdings[q.user.Name]
		holdings[q.user.Name] = fairshare.Holding{User: q.user, Held: h.Held + int64(len(q.fragments)), Grants: h.Grants + 1}
	}
	return fairshare.Divide(int64(r.limit), maps.Values(holdings)).MayReclaim(holdings[user.Name], int64(n))
}

package checker

import (
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/proto/consistency"
	"skein/sqlstate"
)

// answer is what one member has answered last.
type answer struct {
	member    catalog.Replica
	state     consistency.State
	lastVoter uint64 // see consistency.Reply
	err       error
}

// round has an answer for each member of a group.
type round []answer

// given returns the answers that are not errors.
func (r round) given() (list []*answer) {
	for i := range r {
		if r[i].err == nil {
			list = append(list, &r[i])
		}
	}
	return list
}

func (r round) differ() bool {
	given := r.given()
	return slices.ContainsFunc(given, func(a *answer) bool { return a.state != given[0].state })
}

// comparable reports whether all checksums are of one log index, and of a group's present definition.
func (r round) comparable(now Group) bool {
	given := r.given()
	return !slices.ContainsFunc(given, func(a *answer) bool {
		return a.state.Index != given[0].state.Index || a.state.TableVersion != now.TableVersion
	})
}

func (r round) hasMembersOf(now Group) bool {
	return slices.EqualFunc(r, now.Members, func(a answer, member catalog.Replica) bool { return a.member.ID == member.ID })
}

// confirms reports whether an earlier round has the same members with the same verdicts.
func (r round) confirms(earlier round) bool {
	return slices.EqualFunc(r, earlier, func(a, b answer) bool { return a.member.ID == b.member.ID && r.verdict(a) == earlier.verdict(b) })
}

// majority returns the state of more than half of the members.
func (r round) majority() (consistency.State, bool) {
	votes, unanimous := map[consistency.State]int{}, !r.differ() && len(r.given()) == len(r)
	for _, a := range r.given() {
		if !unanimous && a.member.ID > r.lastVoter() {
			continue
		}
		votes[a.state]++
		if 2*votes[a.state] > len(r) {
			return a.state, true
		}
	}
	return consistency.State{}, false
}

func (r round) newestMember() (id uint64) {
	for _, a := range r {
		id = max(id, a.member.ID)
	}
	return id
}

// lastVoter returns the highest Raft id with a vote. A later member is only a copy of one side in a conflict.
func (r round) lastVoter() uint64 {
	id := r.newestMember()
	for _, a := range r {
		if a.lastVoter != 0 {
			id = min(id, a.lastVoter)
		}
	}
	return id
}

// verdict is the outcome for one member.
func (r round) verdict(a answer) consistency.Status {
	switch agreed, found := r.majority(); {
	case a.err != nil && sqlstate.CodeOf(a.err) == sqlstate.DataCorrupted:
		return consistency.Corrupt
	case a.err != nil:
		return consistency.Incomplete
	case found && a.state == agreed:
		return consistency.Consistent
	case found:
		return consistency.Diverged
	case r.differ():
		return consistency.Inconsistent
	}
	return consistency.Incomplete
}

// result is the outcome for the group, which is the gravest of its members' verdicts.
func (r round) result() (reply consistency.Reply) {
	var details []string
	gravest, differ := 0, r.differ()
	for _, a := range r {
		gravest = max(gravest, slices.Index(consistency.Statuses[:], r.verdict(a)))
		if a.err != nil {
			details = append(details, fmt.Sprintf("node %d: %v", a.member.Node, a.err))
		} else if differ {
			details = append(details, fmt.Sprintf("node %d has %d rows with checksum %016x", a.member.Node, a.state.Rows, a.state.Checksum))
		}
	}
	reply.State, _ = r.majority()
	reply.Status, reply.Detail = consistency.Statuses[gravest], strings.Join(details, "; ")
	if differ {
		reply.Detail = fmt.Sprintf("at log index %d, %s", r.given()[0].state.Index, reply.Detail)
	}
	return reply
}

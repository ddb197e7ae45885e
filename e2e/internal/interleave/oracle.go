package interleave

import (
	"cmp"
	"context"
	"fmt"
	"slices"
)

// failingQuery fails a transaction, as any error does.
const failingQuery = "SELECT 1 / 0"

// request is what PostgreSQL gets for a call of a history.
type request struct {
	*call
	sql     string
	checked bool // It must have the call's outcome.
}

// requestsOf translates a history. The requests are in the order that most likely explains it: that of the answers.
//
// With lateCommits, a write outside a transaction commits by a request of its own if it has overlapped another.
// Two such writes can then miss each other's rows, as they do if they run at the same time.
func requestsOf(h history, lateCommits bool) (requests []request) {
	calls := slices.Clone(h.ended)
	rank := func(c *call) int { // The answer of a call that frees locks may come after those of the calls that it wakes.
		switch {
		case c.code == deadlockDetected:
			return 0
		case c.ended == c.sent+1:
			return 1
		}
		return 2
	}
	slices.SortStableFunc(calls, func(a, b *call) int { return cmp.Or(a.ended-b.ended, rank(a)-rank(b)) })
	// In PostgreSQL, a plain query waits for these statements and holds them up. In Skein it does neither.
	queriesDiffer := h.has(blocksQueries)
	for _, c := range calls {
		concurrentWrite := func(other *call) bool { return c.overlaps(other) && changesRows.MatchString(other.SQL) }
		switch {
		case c.isVictim(): // Any member of a cycle may be the victim.
			requests = append(requests, request{c, "ROLLBACK", false})
			if c.inBlock && c.SQL != "COMMIT" {
				requests = append(requests, request{c, "BEGIN; " + failingQuery, false})
			}
		case queriesDiffer && c.isPlainQuery() && c.err == nil:
		case queriesDiffer && c.isPlainQuery() && c.code == "42P01":
			requests = append(requests, request{c, failingQuery, false})
		case lateCommits && !c.inBlock && c.err == nil && changesRows.MatchString(c.SQL) && slices.ContainsFunc(calls, concurrentWrite):
			requests = append(requests, request{c, "BEGIN; " + c.SQL, true}, request{c, "COMMIT", false})
		default:
			requests = append(requests, request{c, c.SQL, true})
		}
	}
	return requests
}

// agrees reports whether an outcome is that of the request's call. A statement that has several faults may
// report any of them, so only the class of a SQLSTATE counts.
func (q request) agrees(got outcome) bool {
	if q.err != nil && got.err != nil {
		return q.code[:2] == got.code[:2]
	}
	return q.outcome.String() == got.String()
}

// commutes reports whether the request has the same effect wherever it stands among those of other sessions.
func (q request) commutes() bool {
	return affectsNoOther.MatchString(q.sql) || q.code == inFailedTransaction || q.sql == "BEGIN; "+failingQuery
}

// orders enumerates the orders of some requests that agree with real time.
type orders struct {
	requests []request
	refuted  map[string]bool // the prefixes that no order needs to have again; a byte is an index of requests
}

// next returns an order that has no refuted prefix, or nil. It prefers the order of the requests.
func (o *orders) next(prefix []byte) []byte {
	if o.refuted[string(prefix)] {
		return nil
	}
	if len(prefix) == len(o.requests) {
		return prefix
	}
	for _, i := range o.ready(prefix) {
		if order := o.next(append(slices.Clip(prefix), i)); order != nil {
			return order
		}
	}
	o.refuted[string(prefix)] = true
	return nil
}

// ready returns the requests that may follow a prefix.
func (o *orders) ready(prefix []byte) (ready []byte) {
	var left []request
	for i, q := range o.requests {
		if slices.Contains(prefix, byte(i)) {
			continue
		}
		// A request that must come before this one is also before it in the list.
		if !slices.ContainsFunc(left, func(earlier request) bool { return earlier.call == q.call || earlier.precedes(q.call) }) {
			if q.commutes() {
				return []byte{byte(i)}
			}
			ready = append(ready, byte(i))
		}
		left = append(left, q)
	}
	return ready
}

// asSent returns the order in which the calls were sent.
func (o *orders) asSent() []byte {
	order := make([]byte, len(o.requests))
	for i := range order {
		order[i] = byte(i)
	}
	slices.SortStableFunc(order, func(a, b byte) int { return o.requests[a].sent - o.requests[b].sent })
	return order
}

// verdict is the oracle's opinion of a history.
type verdict struct {
	legal   bool
	certain bool   // The search has not reached its bound.
	reason  string // why it is not legal
}

// judge searches for an order in which PostgreSQL gives a history. It tries at most limit orders in each of two rounds.
func judge(ctx context.Context, postgres *Database, h history, limit int) (v verdict, _ error) {
	if reason := h.forbiddenError(); reason != "" {
		return verdict{certain: true, reason: reason}, nil
	}
	rounds := [][]request{requestsOf(h, false)}
	if late := requestsOf(h, true); len(late) > len(rounds[0]) {
		rounds = append(rounds, late)
	}
	for _, requests := range rounds {
		if len(requests) > 256 {
			return v, fmt.Errorf("%d requests are too many for the search", len(requests))
		}
		o := &orders{requests, map[string]bool{}}
		order := o.next([]byte{})
		for tries := 1; order != nil && tries <= limit; tries++ {
			sent, difference, err := replay(ctx, postgres, h, requests, order)
			if err != nil || difference == "" {
				return verdict{legal: true, certain: true}, err
			}
			v.reason = cmp.Or(v.reason, difference)
			o.refuted[string(order[:sent])] = true
			if order = o.next([]byte{}); tries == 1 && order != nil {
				order = o.asSent()
			}
		}
		v.certain = order == nil
	}
	return v, nil
}

// replay sends requests to PostgreSQL in an order, up to the first difference from a history. It returns the number
// of requests that have led to it. The requests of a session that waits are put off.
func replay(ctx context.Context, postgres *Database, h history, requests []request, order []byte) (used int, difference string, _ error) {
	err := postgres.play(ctx, h.Schedule, func(r *run) error {
		var due, sent []request // sent is parallel to r.calls
		for checked := 0; used < len(order) || len(due) > 0; {
			i := slices.IndexFunc(due, func(q request) bool { return r.running[q.Session] == nil })
			if i < 0 && used == len(order) {
				return fmt.Errorf("all sessions wait\n%s", transcript(r.calls))
			} else if i < 0 {
				due, used = append(due, requests[order[used]]), used+1
				continue
			}
			r.send(Step{due[i].Session, due[i].sql})
			sent = append(sent, due[i])
			due = slices.Delete(due, i, i+1)
			if err := r.settle(Timeout); err != nil {
				return err
			}
			for ; checked < len(r.ended); checked++ {
				if got := r.ended[checked]; sent[got.sent].checked && !sent[got.sent].agrees(got.outcome) {
					q := sent[got.sent]
					difference = fmt.Sprintf("%q gets %s, but in PostgreSQL %s", q.Step, q.outcome, got.outcome)
					return nil
				}
			}
		}
		contents, err := postgres.contents(ctx, h.Schedule)
		if contents != h.contents {
			difference = "the final rows in PostgreSQL are " + contents
		}
		return err
	})
	if err != nil {
		err = fmt.Errorf("PostgreSQL: %w", err)
	}
	return used, difference, err
}

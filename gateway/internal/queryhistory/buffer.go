package queryhistory

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"skein/gateway/internal/coordinator"
)

const (
	// maxText limits the bytes of a statement's text, and maxShape the bytes of a total's normalized text.
	maxText, maxShape = 16 << 10, 4 << 10
	// rowBytes is the estimated size of a row without its texts.
	rowBytes = 100
	// maxBuffered limits the bytes of the listed statements that are not written yet.
	maxBuffered = 8 << 20
	// maxTotals bounds the totals in memory, besides one for each user.
	maxTotals = 5000
	// totalLife is the longest time that one stored total covers.
	totalLife = time.Hour
	// burst is the capacity of the token bucket that limits the write rate, as a time at policy.rate.
	burst = 10 * time.Minute
	// A statement is notable if it is slow, or among the first successes or failures of its
	// fingerprint in a batch.
	notableTime, notableCalls = time.Second, 3
)

// The fraction of the token bucket that must remain after each kind of row. A flood of one statement thus leaves room
// for notable statements, and those leave room for totals.
const ordinaryFloor, notableFloor, totalFloor = 0.5, 0.25, 0

// otherStatements is the text of fingerprint 0, which counts the statements whose own total had no room.
const otherStatements = "other statements"

// policy has the cluster settings that govern the history.
type policy struct {
	retention, interval time.Duration
	rate                float64 // bytes per second
	reset               int64   // see metastore.MetaSnapshot.TotalsReset
}

// listed is a statement that gets a row of its own.
type listed struct {
	coordinator.EndedStatement
	row int64
	totalKey
}

// totalKey names the statements that are counted together.
type totalKey struct {
	user        string
	userID      uint64 // distinguishes users that have had the same name
	fingerprint int64
}

// total counts the statements of one key on one gateway, from first to last.
type total struct {
	totalKey
	row, reset          int64
	text                string
	first, last         time.Time
	calls, errors, rows int64
	// These are in milliseconds.
	sum, squares, least, most float64
	// unwritten counts the successes and the failures since the last batch.
	unwritten [2]int
}

// batch is what one flush writes.
type batch struct {
	listed []listed
	totals []total
}

func (b *batch) empty() bool { return len(b.listed)+len(b.totals) == 0 }

// drop is why a statement is not listed, or "".
type drop string

const dropRate, dropBuffer drop = "rate", "buffer"

// buffer holds what has not been written. It is not safe for concurrent use.
type buffer struct {
	policy  policy
	listed  []listed
	bytes   int // of listed
	totals  map[totalKey]*total
	lastRow int64 // It starts at random, so that gateways write different rows.
	// spent is the number of bytes that were missing from the token bucket at the time refilled.
	spent    float64
	refilled time.Time
}

func newBuffer() buffer {
	return buffer{totals: map[totalKey]*total{}, lastRow: rand.Int64N(1 << 62)}
}

// applyPolicy switches to a new policy, and discards the buffered data that it makes obsolete.
func (b *buffer) applyPolicy(p policy) {
	if p.retention == 0 {
		b.listed, b.bytes = nil, 0
	}
	if p.retention == 0 || p.reset != b.policy.reset {
		clear(b.totals)
	}
	b.policy = p
}

// halfFull reports whether the buffer is more than half full.
func (b *buffer) halfFull() bool { return b.bytes > maxBuffered/2 || len(b.totals) > maxTotals/2 }

// trySpend takes bytes from the token bucket, unless less than the fraction floor would remain.
func (b *buffer) trySpend(bytes int, floor float64) bool {
	if b.spent+float64(bytes) > (1-floor)*b.policy.rate*burst.Seconds() {
		return false
	}
	b.spent += float64(bytes)
	return true
}

// add counts a statement, and lists it if there is room.
func (b *buffer) add(s *coordinator.EndedStatement, key totalKey, of shape) drop {
	ended := s.Started.Add(s.Took)
	if idle := ended.Sub(b.refilled); idle > 0 {
		b.spent, b.refilled = max(0, b.spent-idle.Seconds()*b.policy.rate), ended
	}
	t, failed := b.total(key, of, s.Started), 0
	if s.Error != "" {
		failed = 1
	}
	ms := float64(s.Took) / float64(time.Millisecond)
	if t.calls == 0 || ms < t.least {
		t.least = ms
	}
	t.calls, t.errors, t.rows, t.last = t.calls+1, t.errors+int64(failed), t.rows+s.Rows, ended
	t.sum, t.squares, t.most = t.sum+ms, t.squares+ms*ms, max(t.most, ms)
	floor, bytes := ordinaryFloor, rowBytes+len(s.Text)+len(s.Error)
	t.unwritten[failed]++
	if t.unwritten[failed] <= notableCalls || s.Took >= notableTime {
		floor = notableFloor
	}
	switch {
	case b.bytes+bytes > maxBuffered:
		return dropBuffer
	case !b.trySpend(bytes, floor):
		return dropRate
	}
	b.lastRow++
	b.listed, b.bytes = append(b.listed, listed{*s, b.lastRow, key}), b.bytes+bytes
	b.listed[len(b.listed)-1].Text = strings.Clone(s.Text) // The text may be a slice of a long script, which must not be retained.
	return ""
}

// total finds or makes the total that counts a statement.
func (b *buffer) total(key totalKey, of shape, started time.Time) *total {
	if t := b.totals[key]; t != nil {
		return t
	}
	var text string
	if len(b.totals) < maxTotals {
		text = of.format(maxShape)
	}
	if len(b.totals) >= maxTotals || !b.trySpend(rowBytes+len(text), totalFloor) {
		key.fingerprint, text = 0, otherStatements
	}
	if b.totals[key] == nil {
		b.lastRow++
		b.totals[key] = &total{totalKey: key, row: b.lastRow, reset: b.policy.reset, text: text, first: started}
	}
	return b.totals[key]
}

// take returns the rows that have changed since the last batch. It evicts old totals, and all totals if there are many.
// The next statement with an evicted key begins a new row.
func (b *buffer) take(now time.Time) batch {
	out := batch{listed: b.listed}
	b.listed, b.bytes = nil, 0
	halfFull, life := len(b.totals) > maxTotals/2, min(totalLife, b.policy.retention/4)
	for key, t := range b.totals {
		if t.unwritten != [2]int{} {
			t.unwritten = [2]int{}
			out.totals = append(out.totals, *t)
		}
		if halfFull || now.Sub(t.first) > life {
			delete(b.totals, key)
		}
	}
	slices.SortFunc(out.totals, func(a, b total) int { return cmp.Compare(a.row, b.row) })
	return out
}

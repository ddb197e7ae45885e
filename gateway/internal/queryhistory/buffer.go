package queryhistory

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"skein/gateway/internal/coordinator"
	"skein/internal/base/usage"
)

const (
	// maxText limits the bytes of a statement's text, and maxShape the bytes of a total's normalized text.
	maxText, maxShape = 16 << 10, 4 << 10
	// rowBytes is the estimated size of a row without its texts.
	rowBytes = 100
	// maxBuffered limits the bytes of the listed reads that are not written yet, and likewise of the writes.
	maxBuffered = 8 << 20
	// maxTotals bounds the totals of reads in memory, and likewise those of writes, besides one for each user.
	maxTotals = 5000
	// totalLife is the longest time that one stored total covers.
	totalLife = time.Hour
	// burst is the capacity of the token bucket that limits the write rate, as a time at policy.rate.
	burst = 10 * time.Minute
	// refillStep is the shortest time between two refills of a token bucket.
	refillStep = 100 * time.Millisecond
	// A statement is notable if it is slow, or among the first successes or failures of its
	// fingerprint in a batch.
	notableTime, notableCalls = time.Second, 3
)

// These totals count the reads and the writes of a user whose own total had no room.
const (
	otherStatementsID, otherStatements = 0, "other statements"
	otherWritesID, otherWrites         = 1, "other writes"
)

// policy has the cluster settings that govern the history.
type policy struct {
	retention, interval time.Duration
	rate                float64 // bytes per second
	reset               int64   // see metastore.MetaSnapshot.TotalsReset
	storesUsage         bool    // rows go to the tables that have columns for it
}

// listed is a statement that gets a row of its own.
type listed struct {
	coordinator.EndedStatement
	used usage.Totals
	row  int64
	totalKey
}

// userKey names a user.
type userKey struct {
	user   string
	userID uint64 // distinguishes users that have had the same name
}

// totalKey names the statements that are counted together.
type totalKey struct {
	userKey
	fingerprint int64
	writes      bool // see coordinator.EndedStatement
	hasUsage    bool // see policy.storesUsage; a total never moves to another table
}

// storesUsage reports whether a row goes to a table with columns for its usage.
func (k totalKey) storesUsage() bool { return k.hasUsage }

// total counts the statements of one key on one gateway, from first to last.
type total struct {
	totalKey
	row, reset          int64
	text                string
	first, last         time.Time
	calls, errors, rows int64
	used                usage.Totals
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
	totals  map[totalKey]*total
	lastRow int64 // It starts at random, so that gateways write different rows.
	// Reads and writes have bounds of their own, so that neither can crowd out the other.
	reads, writes allowance
}

// allowance is what the reads or the writes have taken of their bounds.
type allowance struct {
	buffered quota // bytes of listed statements, of maxBuffered
	totals   quota // of maxTotals
	// spent is the number of bytes that were missing from the token bucket at the time refilled.
	spent    quota
	refilled time.Time
}

func newBuffer() buffer {
	return buffer{totals: map[totalKey]*total{}, lastRow: rand.Int64N(1 << 62)}
}

func (b *buffer) allowanceOf(key totalKey) *allowance {
	if key.writes {
		return &b.writes
	}
	return &b.reads
}

// applyPolicy switches to a new policy, and discards the buffered data that it makes obsolete.
func (b *buffer) applyPolicy(p policy) {
	if p.retention == 0 {
		b.takeListed()
	}
	if p.retention == 0 || p.reset != b.policy.reset {
		clear(b.totals)
		b.reads.totals, b.writes.totals = quota{}, quota{}
	}
	b.policy = p
}

// halfFull reports whether the reads or the writes have taken more than half of a bound.
func (b *buffer) halfFull() bool {
	return max(b.reads.buffered.total, b.writes.buffered.total) > maxBuffered/2 || b.reads.hasManyTotals() || b.writes.hasManyTotals()
}

func (a *allowance) hasManyTotals() bool { return a.totals.total > maxTotals/2 }

// refill adds the tokens that have accrued by a time.
func (a *allowance) refill(now time.Time, rate float64) {
	if idle := now.Sub(a.refilled); idle >= refillStep {
		a.spent.drain(idle.Seconds() * rate)
		a.refilled = now
	}
}

// trySpend takes bytes from the token bucket of a key, unless its user would exceed a share.
func (b *buffer) trySpend(key totalKey, bytes, share float64) bool {
	spent := &b.allowanceOf(key).spent
	if !spent.fits(key.userKey, bytes, b.policy.rate*burst.Seconds(), share) {
		return false
	}
	spent.take(key.userKey, bytes)
	return true
}

// add counts a statement, and lists it if there is room.
func (b *buffer) add(s *coordinator.EndedStatement, key totalKey, of shape) drop {
	key.writes, key.hasUsage = s.Writes, b.policy.storesUsage
	a, used := b.allowanceOf(key), s.Meter.Totals()
	a.refill(s.Started.Add(s.Took), b.policy.rate)
	share, bytes := float64(ordinaryShare), float64(rowBytes+len(s.Text)+len(s.Error))
	if recent := b.total(key, of, s.Started).count(s, used); recent <= notableCalls || s.Took >= notableTime {
		share = notableShare
	}
	switch {
	case !a.buffered.fits(key.userKey, bytes, maxBuffered, totalShare):
		return dropBuffer
	case !b.trySpend(key, bytes, share):
		return dropRate
	}
	a.buffered.take(key.userKey, bytes)
	b.lastRow++
	row := listed{*s, used, b.lastRow, key}
	row.Text, row.Meter = strings.Clone(s.Text), nil // The text may be a slice of a long script, which must not be retained.
	b.listed = append(b.listed, row)
	return ""
}

// count adds a statement. It returns how many with the same outcome there have been since the last batch.
func (t *total) count(s *coordinator.EndedStatement, used usage.Totals) int {
	calls, failed := int64(1+s.Merged), 0
	if s.Error != "" {
		calls, failed = 1, 1 // The first of the merged executions gets the error, and the others do not run.
	}
	ms := millis(s.Took)
	each := ms / float64(calls)
	if t.calls == 0 || each < t.least {
		t.least = each
	}
	t.calls, t.errors, t.rows, t.last = t.calls+calls, t.errors+int64(failed), t.rows+s.Rows, s.Started.Add(s.Took)
	t.sum, t.squares, t.most = t.sum+ms, t.squares+ms*each, max(t.most, each)
	t.used.CPU, t.used.Memory = t.used.CPU+used.CPU, max(t.used.Memory, used.Memory)
	t.used.Scanned, t.used.Fetched = t.used.Scanned+used.Scanned, t.used.Fetched+used.Fetched
	t.unwritten[failed]++
	return t.unwritten[failed]
}

func millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// total finds or makes the total that counts a statement.
func (b *buffer) total(key totalKey, of shape, started time.Time) *total {
	if t := b.totals[key]; t != nil {
		return t
	}
	var text string
	totals := &b.allowanceOf(key).totals
	hasRoom := totals.fits(key.userKey, 1, maxTotals, totalShare)
	if hasRoom {
		text = of.format(maxShape)
	}
	switch {
	case hasRoom && b.trySpend(key, float64(rowBytes+len(text)), totalShare):
		totals.take(key.userKey, 1)
	case key.writes:
		key.fingerprint, text = otherWritesID, otherWrites
	default:
		key.fingerprint, text = otherStatementsID, otherStatements
	}
	if b.totals[key] == nil {
		b.lastRow++
		b.totals[key] = &total{totalKey: key, row: b.lastRow, reset: b.policy.reset, text: text, first: started}
	}
	return b.totals[key]
}

func (b *buffer) takeListed() (rows []listed) {
	rows, b.listed = b.listed, nil
	b.reads.buffered, b.writes.buffered = quota{}, quota{}
	return rows
}

// take returns the rows that have changed since the last batch. It evicts old totals, and all totals of reads or of writes if
// there are many. The next statement with an evicted key begins a new row.
func (b *buffer) take(now time.Time) batch {
	out := batch{listed: b.takeListed()}
	manyReads, manyWrites := b.reads.hasManyTotals(), b.writes.hasManyTotals()
	life := min(totalLife, b.policy.retention/4)
	for key, t := range b.totals {
		if t.unwritten != [2]int{} {
			t.unwritten = [2]int{}
			out.totals = append(out.totals, *t)
		}
		if crowded := key.writes && manyWrites || !key.writes && manyReads; crowded || now.Sub(t.first) > life {
			b.evict(key)
		}
	}
	slices.SortFunc(out.totals, func(a, b total) int { return cmp.Compare(a.row, b.row) })
	return out
}

func (b *buffer) evict(key totalKey) {
	delete(b.totals, key)
	if key.fingerprint != otherStatementsID && key.fingerprint != otherWritesID {
		b.allowanceOf(key).totals.release(key.userKey, 1)
	}
}

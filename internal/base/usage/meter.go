// Package usage measures what a statement uses: CPU time, memory, and the bytes that it scans and fetches from the bucket.
//
// A gateway has a Meter for each statement, and a worker has one for each query, lookup and write. The gateway adds the
// workers' reports to its own. A Meter also knows how many bytes it may count, and its users ask Exceeded between batches.
package usage

import (
	"context"
	"sync/atomic"
	"time"

	"skein/sqlstate"
)

// Totals is a reading of a Meter.
type Totals struct {
	CPU time.Duration
	// Memory is the most bytes that were held at once.
	Memory           int64
	Scanned, Fetched int64
}

// Limits bound the bytes that are scanned and fetched. 0 is no limit.
type Limits struct{ Scan, Fetch int64 }

// Meter is safe for concurrent use. The zero value has no limits, and a nil *Meter counts nothing.
type Meter struct {
	// Limits must be set before the Meter is used.
	Limits Limits

	cpu, scanned, fetched atomic.Int64
	held, peak            atomic.Int64
	awaited               awaitedReports
}

type meterKey struct{}

// Attach returns a context whose work counts for m.
func (m *Meter) Attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, meterKey{}, m)
}

// From returns the Meter of a context, or nil.
func From(ctx context.Context) *Meter {
	m, _ := ctx.Value(meterKey{}).(*Meter)
	return m
}

// Totals returns what has been counted so far.
func (m *Meter) Totals() Totals {
	if m == nil {
		return Totals{}
	}
	return Totals{CPU: time.Duration(m.cpu.Load()), Memory: m.peak.Load(), Scanned: m.scanned.Load(), Fetched: m.fetched.Load()}
}

// Add counts work that was measured elsewhere. Its memory raises the peak, if it is higher.
func (m *Meter) Add(t Totals) {
	if m == nil {
		return
	}
	m.cpu.Add(int64(t.CPU))
	m.scanned.Add(t.Scanned)
	m.fetched.Add(t.Fetched)
	m.raisePeak(t.Memory)
}

// Scan counts scanned bytes.
func (m *Meter) Scan(bytes int64) {
	if m != nil {
		m.scanned.Add(bytes)
	}
}

// Fetch counts bytes that are requested from the bucket.
func (m *Meter) Fetch(bytes int64) {
	if m != nil {
		m.fetched.Add(bytes)
	}
}

// Hold counts memory that belongs to no budget. A negative number releases it.
func (m *Meter) Hold(bytes int64) {
	if m != nil {
		m.raisePeak(m.held.Add(bytes))
	}
}

func (m *Meter) raisePeak(bytes int64) {
	for peak := m.peak.Load(); bytes > peak && !m.peak.CompareAndSwap(peak, bytes); {
		peak = m.peak.Load()
	}
}

// Limited reports whether the Meter has a limit.
func (m *Meter) Limited() bool { return m != nil && m.Limits != Limits{} }

// Remaining returns what is left of the limits. One that is used up leaves a single byte, because 0 is no limit.
func (m *Meter) Remaining() Limits {
	if !m.Limited() {
		return Limits{}
	}
	return Limits{Scan: remaining(m.Limits.Scan, m.scanned.Load()), Fetch: remaining(m.Limits.Fetch, m.fetched.Load())}
}

func remaining(limit, used int64) int64 {
	if limit == 0 {
		return 0
	}
	return max(limit-used, 1)
}

// Exceeded returns an error if a limit has been passed. Its reason is sqlstate.QueryScan or sqlstate.QueryFetch.
func (m *Meter) Exceeded() error {
	switch {
	case !m.Limited():
		return nil
	case m.Limits.Scan > 0 && m.scanned.Load() > m.Limits.Scan:
		return sqlstate.New(sqlstate.TooManyRequests, "the statement scans more bytes than its user may").Because(sqlstate.QueryScan, sqlstate.Object{})
	case m.Limits.Fetch > 0 && m.fetched.Load() > m.Limits.Fetch:
		return sqlstate.New(sqlstate.TooManyRequests, "the statement fetches more bytes from the bucket than its user may").Because(sqlstate.QueryFetch, sqlstate.Object{})
	}
	return nil
}

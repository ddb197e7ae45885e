package operator

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
)

// KeyAwaiter is an exchange whose producer waits, up to a timeout, for its consumers' dynamic filters before it starts.
type KeyAwaiter interface {
	Operator
	// Announce sends the dynamic filters. It is called at most once, before the first Next. Columns without a set are
	// unfiltered. The sets are valid during the call, and a failure to deliver them does not affect the result.
	Announce(ctx context.Context, keys []KeySet)
}

// Announcement holds the dynamic filters of one input of a fragment, encoded once for all sources of the input. Joins
// above load their build sides before they read a source, so by then each filter is either published or never will be.
type Announcement struct {
	consumers int // of the producers
	acct      *mem.Account
	wants     []filteredColumn

	encode  sync.Once
	sets    []KeySet
	pending atomic.Int32 // sources that may still need the sets

	open    atomic.Int32 // sources
	closing sync.WaitGroup
	mu      sync.Mutex
	err     error // of closing a source
}

// filteredColumn is a runtime filter that was pushed down to an exchange.
type filteredColumn struct {
	col    int
	filter *DynamicFilter
}

// NewAnnouncement returns an announcement without sources. consumers is the number of consumers of each producer.
func NewAnnouncement(env *Env, consumers int) *Announcement {
	return &Announcement{consumers: consumers, acct: env.Budget.Account("join keys")}
}

// Source returns an operator that reads an exchange. Before its first read it sends the
// producer the dynamic filters that were pushed down to the sources.
func (a *Announcement) Source(input KeyAwaiter) Operator {
	a.pending.Add(1)
	a.open.Add(1)
	return &announceOp{input: input, all: a}
}

func (a *Announcement) want(col int, f *DynamicFilter) {
	if w := (filteredColumn{col, f}); !slices.Contains(a.wants, w) {
		a.wants = append(a.wants, w)
	}
}

// keys returns at most one set per column: that of the fewest keys. The smallest sets come
// first, in case the message cannot take all.
func (a *Announcement) keys() []KeySet {
	wants := slices.DeleteFunc(slices.Clone(a.wants), func(w filteredColumn) bool {
		s := w.filter.ready.Load()
		return s == nil || s.whole
	})
	slices.SortStableFunc(wants, func(x, y filteredColumn) int {
		return cmp.Compare(x.filter.ready.Load().count, y.filter.ready.Load().count)
	})
	var out []KeySet
	room := allKeyWords
	for _, w := range wants {
		if room < 1 || slices.ContainsFunc(out, func(k KeySet) bool { return k.Column == w.col }) {
			continue
		}
		s := w.filter.ready.Load()
		if k, ok := s.compacted(w.col, min(room, threshold.SentKeyWords.Int()), a.consumers, a.acct); ok {
			if k.bytes() >= threshold.OfferedKeyBytes.Int() {
				k.Digest = k.digest()
			}
			out, room = append(out, k), room-(k.bytes()+7)/8
		}
	}
	return out
}

// sourceDone records that one more source has finished with the sets.
func (a *Announcement) sourceDone() {
	if a.pending.Add(-1) == 0 {
		a.sets = nil
		a.acct.Close()
	}
}

// announceOp is one source of an Announcement.
type announceOp struct {
	input         KeyAwaiter
	all           *Announcement
	asked, closed bool
}

func (o *announceOp) Schema() *arrow.Schema { return o.input.Schema() }

func (o *announceOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if !o.asked {
		o.asked = true
		o.announce(ctx)
	}
	return o.input.Next(ctx)
}

func (o *announceOp) announce(ctx context.Context) {
	a := o.all
	defer a.sourceDone()
	a.encode.Do(func() { a.sets = a.keys() })
	o.input.Announce(ctx, a.sets)
}

// Close closes a source that was never read in the background, because that takes a round
// trip to its producer. The last source waits for all.
func (o *announceOp) Close() (err error) {
	if o.closed {
		return nil
	}
	o.closed = true
	a := o.all
	if o.asked {
		err = o.input.Close()
	} else {
		a.sourceDone()
		a.closing.Go(func() {
			err := execerr.Guard("closing an exchange", o.input.Close)
			a.mu.Lock()
			defer a.mu.Unlock()
			a.err = cmp.Or(a.err, err)
		})
	}
	if a.open.Add(-1) > 0 {
		return err
	}
	a.closing.Wait()
	return cmp.Or(err, a.err)
}

// ReceivedBytes returns the bytes received over the network, for profiling.
func (o *announceOp) ReceivedBytes() int64 {
	if r, ok := o.input.(interface{ ReceivedBytes() int64 }); ok {
		return r.ReceivedBytes()
	}
	return 0
}

package admission

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"skein/sqlstate"
)

const (
	// maxFreeText is the length up to which a request needs no admission.
	maxFreeText = 1 << 20
	// textFactor estimates the memory of a running request from its text.
	textFactor = 4
	// maxTextWait bounds the wait, because the running request may be waiting for a lock of the waiting one.
	maxTextWait = 5 * time.Minute
)

// Texts makes long requests take turns. Their constants are part of their plans, for which no budget accounts.
// It is safe for concurrent use.
type Texts struct {
	memory  int64
	running *semaphore.Weighted
	waiting atomic.Int64 // bytes of text
	maxWait time.Duration
}

// NewTexts returns a Texts under which the running requests take about so much memory, and the waiting texts as much again.
// One request can always run.
func NewTexts(memory int64) *Texts {
	return &Texts{memory: memory, running: semaphore.NewWeighted(memory), maxWait: maxTextWait}
}

// IsFree reports whether a text needs no admission.
func IsFree(text string) bool { return len(text) <= maxFreeText }

// Admit waits until a request may be compiled and run. The caller must not hold another admission.
func (t *Texts) Admit(ctx context.Context, text string) (release func(), _ error) {
	if IsFree(text) {
		return func() {}, nil
	}
	bytes := int64(len(text))
	weight := min(textFactor*bytes, t.memory)
	release = sync.OnceFunc(func() { t.running.Release(weight) })
	if t.running.TryAcquire(weight) {
		return release, nil
	}
	defer t.waiting.Add(-bytes)
	if t.waiting.Add(bytes) > max(t.memory, bytes) {
		return nil, errManyTexts
	}
	bounded, cancel := context.WithTimeout(ctx, t.maxWait)
	defer cancel()
	if err := t.running.Acquire(bounded, weight); err != nil {
		return nil, cmp.Or(ctx.Err(), error(errManyTexts))
	}
	return release, nil
}

var errManyTexts = sqlstate.New(sqlstate.OutOfMemory, "the gateway has no memory for another long statement").
	WithHint("Try again, send shorter statements, or raise the node's memory_limit (or node_memory, if set).")

// Package notice collects the notices of a statement or a load. A notice is one line of text that reports a guess, and
// names the option that overrides it.
package notice

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

const (
	// MaxCount bounds the notices of a List. One more, Omitted, may follow them.
	MaxCount = 50
	// MaxBytes bounds one notice.
	MaxBytes = 1000
	// Omitted ends a list that has reached its bound.
	Omitted = "further notices are not shown"
	// WarningPrefix begins a notice that a PostgreSQL client gets as a warning.
	WarningPrefix = "warning: "
)

// List holds distinct notices in the order of their arrival. The zero value is empty, and a
// nil List discards what it gets. It is safe for concurrent use.
type List struct {
	// Send, unless nil, takes the messages of Raise. It must be set before the List is used.
	Send func(Message) error

	mu    sync.Mutex
	texts []string
}

// Add adds notices, and returns those that are new, as they are to be shown.
func (l *List) Add(texts ...string) (added []string) {
	if l == nil || len(texts) == 0 {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	before := len(l.texts)
	for _, text := range texts {
		if len(l.texts) > MaxCount {
			break
		}
		if text = Clean(text); text == "" || slices.Contains(l.texts, text) {
			continue
		}
		if len(l.texts) == MaxCount {
			text = Omitted
		}
		l.texts = append(l.texts, text)
	}
	return slices.Clone(l.texts[before:])
}

// All returns the notices, or nil.
func (l *List) All() []string {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.texts)
}

// Clean makes a text one line of at most MaxBytes that is safe to print. It escapes control
// characters and invalid bytes. A long text loses its middle, because its end names the
// option. Cleaning twice changes nothing.
func Clean(text string) string {
	var b strings.Builder
	for len(text) > 0 {
		r, n := utf8.DecodeRuneInString(text)
		if r == utf8.RuneError && n == 1 || unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp, unicode.Bidi_Control) {
			b.WriteString(strings.Trim(strconv.QuoteToASCII(text[:n]), `"`))
		} else {
			b.WriteString(text[:n])
		}
		text = text[n:]
	}
	if text = b.String(); len(text) <= MaxBytes {
		return text
	}
	const gap = " ... "
	const half = (MaxBytes - len(gap)) / 2
	return strings.ToValidUTF8(text[:half]+gap+text[len(text)-half:], "")
}

type contextKey struct{}

// With returns a context whose work reports its notices to l.
func With(ctx context.Context, l *List) context.Context {
	return context.WithValue(ctx, contextKey{}, l)
}

// From returns the List of a context, or nil.
func From(ctx context.Context) *List {
	l, _ := ctx.Value(contextKey{}).(*List)
	return l
}

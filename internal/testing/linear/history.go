package linear

import (
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
)

// Kind is what an operation does to the keys it names.
type Kind string

// The kinds. Insert and Upsert atomically change all their keys or none, and Read reads them atomically. Append and
// Delete find their keys at one moment and change them at a later one. They ignore keys that appear in between, as
// snapshot isolation allows.
const (
	Insert Kind = "insert" // sets keys that have no value, else fails
	Upsert Kind = "upsert" // sets keys
	Append Kind = "append" // extends the values of those keys that have one
	Delete Kind = "delete" // deletes the keys that exist
	Read   Kind = "read"
)

// Keys is how many keys a group has. They are changed and read together or one by
// one, and belong to no other group.
const Keys = 2

// Values are the values of a group's keys, "" where there is none.
type Values [Keys]string

// Input is an operation on some keys of a group.
type Input struct {
	Kind  Kind
	Group int
	On    [Keys]bool
	Text  string // that is set or appended, unique in the history
}

// Output is the response that the client received.
type Output struct {
	Unknown bool       // the outcome is ambiguous: it may have happened, or may happen later
	Exists  bool       // an Insert failed, for a key has a value
	Changed [Keys]bool // by an Append or Delete
	Read    Values     // of the keys that were asked for
}

// Recorder keeps what happened. It is safe for concurrent use.
type Recorder struct {
	began time.Time

	mu     sync.Mutex
	groups map[int][]porcupine.Operation
}

// NewRecorder returns an empty history.
func NewRecorder() *Recorder {
	return &Recorder{began: time.Now(), groups: map[int][]porcupine.Operation{}}
}

// Now is the moment by the history's clock.
func (r *Recorder) Now() time.Duration { return time.Since(r.began) }

// Add records a client's operation, with the times of its call and its response. It ignores unanswered reads.
func (r *Recorder) Add(client int, in Input, out Output, began, ended time.Duration) {
	if out.Unknown {
		if in.Kind == Read {
			return
		}
		ended = math.MaxInt64 // it may happen at any later time
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, part := range parts(in, out) {
		r.groups[in.Group] = append(r.groups[in.Group], porcupine.Operation{
			ClientId: client, Input: part.in, Call: int64(began), Output: part.out, Return: int64(ended),
		})
	}
}

type event struct {
	in  Input
	out Output
}

// parts splits an operation into atomic events. An Append or Delete that may have found only some of its keys becomes
// one event per key.
func parts(in Input, out Output) (list []event) {
	if in.Kind != Append && in.Kind != Delete || !out.Unknown && (out.Changed == in.On || out.Changed == [Keys]bool{}) {
		return []event{{in, out}}
	}
	for i, on := range in.On {
		if on {
			part := event{in, out}
			part.in.On, part.out.Changed = [Keys]bool{}, [Keys]bool{}
			part.in.On[i], part.out.Changed[i] = true, out.Changed[i]
			list = append(list, part)
		}
	}
	return list
}

// Size returns how many operations on a group there are, and of how many the
// outcome is unknown.
func (r *Recorder) Size(group int) (all, unknown int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, op := range r.groups[group] {
		if op.Output.(Output).Unknown {
			unknown++
		}
	}
	return len(r.groups[group]), unknown
}

// Counts returns how many operations of each kind have a known outcome, and under
// "unknown" how many have none.
func (r *Recorder) Counts() map[Kind]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	counts := map[Kind]int{}
	for _, group := range r.groups {
		for _, op := range group {
			if op.Output.(Output).Unknown {
				counts["unknown"]++
			} else {
				counts[op.Input.(Input).Kind]++
			}
		}
	}
	return counts
}

// model is the sequential specification of the store. A state is the Values of one group.
var model = porcupine.Model{
	Init: func() any { return Values{} },
	Step: func(state, input, output any) (bool, any) {
		return step(state.(Values), input.(Input), output.(Output))
	},
	DescribeOperation: func(input, output any) string {
		return describe(input.(Input), output.(Output))
	},
	DescribeState: func(state any) string { return fmt.Sprintf("%q", state.(Values)) },
}

// step reports whether an output is legal for an input in a state, and returns the next state. An unknown outcome is
// always legal.
func step(now Values, in Input, out Output) (bool, Values) {
	there := 0
	for i, on := range in.On {
		if on && now[i] != "" {
			there++
		}
	}
	next := now
	for i, on := range in.On {
		switch {
		case !on:
		case in.Kind == Delete:
			next[i] = ""
		case in.Kind == Upsert, in.Kind == Insert && there == 0:
			next[i] = in.Text
		case in.Kind == Append && now[i] != "":
			next[i] += in.Text
		case in.Kind == Read && out.Read[i] != now[i]:
			return false, now
		}
	}
	switch {
	case out.Unknown:
		return true, next
	case in.Kind == Insert:
		return out.Exists == (there > 0), next
	case in.Kind == Append, in.Kind == Delete:
		for i, on := range in.On {
			if out.Changed[i] != (on && now[i] != "") {
				return false, now
			}
		}
	}
	return true, next
}

func describe(in Input, out Output) string {
	keys := names(in.On)
	switch {
	case in.Kind == Read:
		return fmt.Sprintf("read %s: %q", keys, out.Read)
	case out.Unknown:
		return fmt.Sprintf("%s %s %s: unknown", in.Kind, keys, in.Text)
	case in.Kind == Insert:
		return fmt.Sprintf("insert %s %s: exists %t", keys, in.Text, out.Exists)
	}
	return fmt.Sprintf("%s %s %s: changed %q", in.Kind, keys, in.Text, names(out.Changed))
}

func names(keys [Keys]bool) (text string) {
	for i, on := range keys {
		if on {
			text += string(rune('a' + i))
		}
	}
	return text
}

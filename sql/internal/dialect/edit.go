package dialect

import (
	"cmp"
	"slices"
	"sort"
	"strings"

	"skein/internal/base/sqllex"
)

// Edit replaces the bytes from From up to To by text for the grammar.
type Edit struct {
	From, To int
	Text     string
	// Hint is added to a syntax error that the grammar reports at the edit.
	Hint string
	// Newer marks syntax that release 0.5 cannot parse.
	Newer bool
	// Newest marks syntax that release 0.6 cannot parse.
	Newest bool
	// Transparent says that the edit only shortens what the client wrote. Trace does not return it.
	Transparent bool
}

// Rewritten is a text after any number of passes of edits.
type Rewritten struct {
	SQL    string
	passes [][]applied
}

// applied is an edit with the span that it wrote.
type applied struct {
	Edit
	start, end int
}

// Apply makes one pass of edits, and adds spaces where an edit would merge with a neighbouring token. At one position,
// insertions come first and keep their order. If two edits overlap, only the first is applied. That happens only in
// malformed text.
func (r Rewritten) Apply(edits []Edit) Rewritten {
	if len(edits) == 0 {
		return r
	}
	slices.SortStableFunc(edits, func(a, b Edit) int { return cmp.Or(a.From-b.From, a.To-b.To) })
	var out strings.Builder
	pass, last := make([]applied, 0, len(edits)), 0
	for _, e := range edits {
		if e.From < last {
			continue
		}
		out.WriteString(r.SQL[last:e.From])
		if e.From > 0 && sqllex.IsWordPart(r.SQL[e.From-1]) {
			out.WriteByte(' ')
		}
		start := out.Len()
		out.WriteString(e.Text)
		if last = e.To; last < len(r.SQL) && sqllex.IsWordPart(r.SQL[last]) {
			out.WriteByte(' ')
		}
		pass = append(pass, applied{e, start, out.Len()})
	}
	out.WriteString(r.SQL[last:])
	return Rewritten{out.String(), append(slices.Clip(r.passes), pass)}
}

// After returns r as a rewrite of the original text of first. The SQL of first must be the original text of r.
func (r Rewritten) After(first Rewritten) Rewritten {
	return Rewritten{r.SQL, slices.Concat(first.passes, r.passes)}
}

// Original converts a byte offset of SQL to an offset of the original text.
func (r Rewritten) Original(at int) int {
	at, _ = r.Trace(at)
	return at
}

// HasNewer reports whether an edit with Newer begins between two byte offsets of the original text.
func (r Rewritten) HasNewer(from, to int) bool {
	return r.hasEdit(from, to, func(e Edit) bool { return e.Newer })
}

// HasNewest is HasNewer for Newest.
func (r Rewritten) HasNewest(from, to int) bool {
	return r.hasEdit(from, to, func(e Edit) bool { return e.Newest })
}

func (r Rewritten) hasEdit(from, to int, matches func(Edit) bool) bool {
	for i, pass := range r.passes {
		earlier := Rewritten{passes: r.passes[:i]}
		for _, e := range pass {
			if matches(e.Edit) && from <= earlier.Original(e.From) && earlier.Original(e.From) < to {
				return true
			}
		}
	}
	return false
}

// Trace is like Original, and also returns the earliest edit that wrote the byte, or nil. Every byte that an edit wrote
// maps to the first byte that the edit replaced.
func (r Rewritten) Trace(at int) (original int, edit *Edit) {
	for _, pass := range slices.Backward(r.passes) {
		switch i := sort.Search(len(pass), func(i int) bool { return pass[i].start > at }) - 1; {
		case i < 0:
		case at < pass[i].end && pass[i].Transparent:
			at = pass[i].From
		case at < pass[i].end:
			at, edit = pass[i].From, &pass[i].Edit
		default:
			at += pass[i].To - pass[i].end
		}
	}
	return at, edit
}

package textcol

import (
	"bytes"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar/timefn"
	"skein/sqlstate"
)

// Patterns are the user's formats, indexed by DatePattern and TimestampPattern. Each may be nil.
type Patterns [2]*timefn.Layout

// The kinds of patterns.
const (
	DatePattern = iota
	TimestampPattern
)

// matches has a bit for each pattern that some value fits, and for each that some value does not.
type matches struct{ fit, miss uint8 }

// all returns the patterns that every value fits.
func (m matches) all() uint8 { return m.fit &^ m.miss }

func (m *matches) add(text []byte, patterns *Patterns) {
	for i, p := range patterns {
		if p == nil || m.fit&m.miss&(1<<i) != 0 {
			continue
		}
		if _, ok := p.Parse(text); ok {
			m.fit |= 1 << i
		} else {
			m.miss |= 1 << i
		}
	}
}

// takePattern returns the pattern by which a column is read, or "". A column without a type gets one if all values fit.
func (col *Column) takePattern(c *Conventions) string {
	patterns, m, order := &c.Patterns, col.Profile.patterns, []int{DatePattern, TimestampPattern}
	if c.DatePatternIsNested {
		m.fit &^= 1 << DatePattern
	}
	switch {
	case col.Type == nil:
		m.fit = m.all()
	case col.Type.ID() == arrow.TIMESTAMP:
		order = []int{TimestampPattern, DatePattern}
	case col.Type.ID() != arrow.DATE32:
		return ""
	}
	for _, kind := range order {
		switch {
		case m.fit&(1<<kind) == 0:
			continue
		case col.Type != nil:
		case kind == DatePattern:
			col.Type = catalog.Date
		case patterns[kind].Zoned:
			col.Type = catalog.TimestampTZ
		default:
			col.Type = catalog.Timestamp
		}
		return patterns[kind].Text
	}
	return ""
}

// patterned returns a parser that accepts only the column's pattern, and the infinities, which no pattern can print.
func patterned[T any](c *Converter, parse func([]byte) (T, error)) func([]byte) (T, error) {
	iso := isoLayout(c.pattern)
	return func(p []byte) (x T, _ error) {
		t, ok := c.pattern.Parse(p)
		if !ok && isInfinity(p) {
			return parse(p)
		}
		if !ok {
			return x, sqlstate.New(sqlstate.InvalidDatetime, "the value does not match the pattern")
		}
		c.scratch = time.UnixMicro(t).UTC().AppendFormat(c.scratch[:0], iso)
		return parse(c.scratch)
	}
}

func isInfinity(text []byte) bool {
	return bytes.EqualFold(bytes.TrimPrefix(trim(text), []byte("-")), []byte("infinity"))
}

// isoLayout returns the layout of package time in which the values of a pattern are passed to a cast.
func isoLayout(pattern *timefn.Layout) string {
	if pattern.Zoned {
		return "2006-01-02 15:04:05.999999-07"
	}
	return "2006-01-02 15:04:05.999999"
}

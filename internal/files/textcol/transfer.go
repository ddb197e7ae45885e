package textcol

import (
	"encoding/json"
	"errors"
	"slices"
)

// ShiftLines adds n to the lines of a profile's examples, for a range of a file whose lines were counted from its own start.
func (p *Profile) ShiftLines(n int64) {
	for ; p != nil && n != 0; p = p.elements {
		for _, e := range [...]*example{&p.text, &p.padded, &p.doubtful, &p.null} {
			if e.line > 0 {
				e.line += n
			}
		}
		if p.members != nil {
			for _, m := range p.members.list {
				m.profile.ShiftLines(n)
			}
			p.members.values.ShiftLines(n)
		}
	}
}

// ForgetLines removes the lines from the examples of a CSV column, for rows whose place in the file is not known.
func (p *Profile) ForgetLines() {
	for _, e := range [...]*example{&p.text, &p.padded, &p.doubtful, &p.null} {
		if e.line > 0 {
			e.line = -1
		}
	}
}

// sent lists what a worker sends of the profile of one text file. The order and the bits of class are part of the protocol.
func (p *Profile) sent() []any {
	m := &p.magnitude
	return []any{
		&p.classes, &p.ruledOut, &p.patterns.fit, &p.patterns.miss, &p.typed, &p.texts, &p.elements, &p.members, &p.times,
		&m.whole, &m.scale, &m.beyondInt64, &m.beyondDouble, &m.zeroPlaces, &m.fewestPlaces, &m.trailingZero,
		&p.text.line, &p.text.value, &p.padded.line, &p.padded.value, &p.doubtful.line, &p.doubtful.value, &p.null.line, &p.null.value,
	}
}

// MarshalJSON implements json.Marshaler.
func (p *Profile) MarshalJSON() ([]byte, error) {
	if p.style == 0 { // Release 0.6 knows no further field.
		return json.Marshal(p.sent())
	}
	return json.Marshal(append(p.sent(), p.style))
}

// UnmarshalJSON implements json.Unmarshaler. The result serves only as the argument of Merge.
func (p *Profile) UnmarshalJSON(data []byte) error { return decodeFields(data, p.sent(), &p.style) }

func (m *members) MarshalJSON() ([]byte, error) {
	if !m.mayBeMap { // Release 0.6 knows no further field.
		return json.Marshal([]any{m.irregular, m.list})
	}
	return json.Marshal([]any{m.irregular, m.list, m.mayBeMap, m.values, m.tooMany, m.added, m.pairs})
}

func (m *members) UnmarshalJSON(data []byte) error {
	return decodeFields(data, []any{&m.irregular, &m.list}, &m.mayBeMap, &m.values, &m.tooMany, &m.added, &m.pairs)
}

func (m *member) MarshalJSON() ([]byte, error) { return json.Marshal([]any{m.key, &m.profile}) }

func (m *member) UnmarshalJSON(data []byte) error {
	return decodeFields(data, []any{&m.key, &m.profile})
}

// decodeFields decodes the elements of a JSON array into pointers. The array has all of optional or none.
func decodeFields(data []byte, required []any, optional ...any) error {
	fields := slices.Concat(required, optional)
	if err := json.Unmarshal(data, &fields); err != nil || len(fields) == len(required) || len(fields) == len(required)+len(optional) {
		return err
	}
	return errors.New("a column's profile has the wrong number of fields")
}

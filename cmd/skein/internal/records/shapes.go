package records

import (
	"bytes"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
)

// shape is what the rows of a step have in common.
type shape struct {
	action      Action
	columns     []int
	unavailable []string
	kept        []string // the columns whose stored values an Update keeps
	partial     PartialValue
}

// shapes numbers the shapes of a batch.
type shapes struct {
	target *target
	all    []shape
	byKey  map[string]int32
	// omissions has the fillable columns that rows omit, which do not count for their shapes.
	omissions omissions

	key, lastKey []byte
	last         int32
}

// of returns the shape of a row. unchanged has the fields that its whole value lacks.
func (s *shapes) of(action Action, has []presence, unchanged []string) int32 {
	s.key = append(s.key[:0], byte(action))
	if action == Update || action == MoveIn {
		for _, p := range has {
			s.key = append(s.key, byte(p))
		}
		for _, name := range unchanged {
			s.key = append(append(s.key, name...), 0)
		}
	} else {
		for _, at := range s.target.optional {
			if !s.target.columns[at].isFillable {
				s.key = append(s.key, byte(has[at]))
			}
		}
	}
	if bytes.Equal(s.key, s.lastKey) {
		return s.last
	}
	id, ok := s.byKey[string(s.key)]
	if !ok {
		id = int32(len(s.all))
		s.all, s.byKey[string(s.key)] = append(s.all, s.target.newShape(action, has, unchanged)), id
	}
	s.key, s.lastKey, s.last = s.lastKey, s.key, id
	return id
}

func (t *target) newShape(action Action, has []presence, unchanged []string) shape {
	s := shape{action: action}
	if action == Truncate {
		return s
	}
	onlyKey := action.deletes() || action.Copies()
	if onlyKey || action == Update {
		s.columns = slices.Clone(t.key)
	}
	for at, p := range has {
		if p == unavailable && action == MoveIn {
			s.unavailable = append(s.unavailable, t.columns[at].Name)
		}
		if p == unavailable && action == Update {
			s.kept = append(s.kept, t.columns[at].Name)
		}
		if t.columns[at].origin == fromValue && !onlyKey && len(unchanged) > 0 {
			s.partial = PartialValue{t.columns[at].Name, slices.Clone(unchanged)}
		}
		hasGaps := t.columns[at].isFillable && action.allowsGaps()
		isSet := p == present || hasGaps || p == missing && !slices.Contains(t.optional, at)
		if isSet && !onlyKey && !slices.Contains(s.columns, at) {
			s.columns = append(s.columns, at)
		}
	}
	return s
}

// schemaOf returns the schema in which some columns are sent.
func (t *target) schemaOf(columns []int) *arrow.Schema {
	fields := make([]arrow.Field, len(columns))
	for i, at := range columns {
		fields[i] = arrow.Field{Name: t.columns[at].Name, Type: t.sent.Field(at).Type, Nullable: true}
	}
	return arrow.NewSchema(fields, nil)
}

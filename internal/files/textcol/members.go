package textcol

import (
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/scalar/casts"
)

// Objects beyond these limits stay JSON. Their keys are probably data, and profiling them would take unbounded memory.
const (
	maxMembers     = 200  // keys of one struct
	maxAllMembers  = 1000 // the same, with those of the structs in it
	maxStructDepth = 16   // levels of structs
	maxKeyBytes    = 63
)

// members profiles the JSON objects at one place of the records, by key.
type members struct {
	list      []*member // in the order of their first occurrence
	byKey     map[string]*member
	all       int   // the members of all levels
	objects   int64 // the number of objects so far
	irregular bool  // no struct holds the objects
}

type member struct {
	key     string
	profile Profile
	seenIn  int64 // the number of the last object that had the key
}

// ownMembers returns the members of p, which it creates at first.
func (p *Profile) ownMembers() *members {
	if p.members == nil {
		p.members = &members{byKey: map[string]*member{}}
	}
	return p.members
}

func (p *Profile) allMembers() (n int) {
	for ; p != nil; p = p.elements {
		if p.members != nil {
			n += p.members.all
		}
	}
	return n
}

func (m *members) giveUp() { *m = members{irregular: true} }

// of finds or adds a member. It returns nil if SQL could not name that field, or if there are too many.
func (m *members) of(key []byte) *member {
	if known := m.byKey[string(key)]; known != nil {
		return known
	}
	if len(key) == 0 || len(key) > maxKeyBytes || len(m.list) == maxMembers {
		return nil
	}
	added := &member{key: string(key)}
	for _, known := range m.list {
		if strings.EqualFold(known.key, added.key) {
			return nil
		}
	}
	m.list, m.byKey[added.key], m.all = append(m.list, added), added, m.all+1
	return added
}

// update changes the profile of a key of the current object, or gives up.
func (m *members) update(key []byte, change func(*Profile)) {
	field := m.of(key)
	if field == nil || field.seenIn == m.objects { // A struct would lose one value of a repeated key.
		m.giveUp()
		return
	}
	field.seenIn = m.objects
	m.all -= field.profile.allMembers()
	change(&field.profile)
	if m.all += field.profile.allMembers(); m.all > maxAllMembers {
		m.giveUp()
	}
}

func (m *members) add(v jsondoc.Value, line int64, c *Conventions, depth int) {
	m.objects++
	for key := v.First(); key.Exists() && !m.irregular; key = key.NextKey() {
		name, err := key.Text()
		if err != nil || depth >= maxStructDepth {
			m.giveUp()
			return
		}
		m.update(name, func(p *Profile) { p.addJSON(key.Next(), line, c, depth+1) })
	}
}

func (m *members) merge(o *members, file string) {
	if m.objects++; o.irregular {
		m.giveUp()
	}
	for i := 0; i < len(o.list) && !m.irregular; i++ {
		m.update([]byte(o.list[i].key), func(p *Profile) { p.Merge(&o.list[i].profile, file) })
	}
}

// nestedString returns the class of a string in a struct. A cast converts such a string, so only ISO dates count.
func nestedString(v jsondoc.Value, k class) class {
	text, err := v.Text()
	if err != nil { // Only JSON can hold it.
		return other
	}
	if _, iso := casts.ISODate(text[:min(len(text), len(time.DateOnly))]); k.has(date) && !iso {
		return jsonString
	}
	return k
}

// inferObject returns a struct type that holds all objects without loss, or else JSON. m may be nil.
func inferObject(m *members) arrow.DataType {
	if m == nil || len(m.list) == 0 {
		return catalog.JSON
	}
	fields := make([]arrow.Field, len(m.list))
	for i, field := range m.list {
		fields[i] = arrow.Field{Name: field.key, Type: inferMember(&field.profile), Nullable: true}
	}
	return arrow.StructOf(fields...)
}

func inferMember(p *Profile) arrow.DataType {
	switch k := p.classes; {
	case k == object:
		return inferObject(p.members)
	case k == array:
		return inferArray(p.elements)
	case k == trueFalse:
		return catalog.Boolean
	case k.has(date) && k.only(dates):
		dt, _ := inferDate(new(Column), k, new(Conventions), "")
		return dt
	case k.only(jsonString | dates | nonFinite):
		return catalog.Text
	case k.only(numbers):
		if dt := p.magnitude.typeFor(k, !k.has(Marks{}.fractions())); dt != nil {
			return dt
		}
	}
	return catalog.JSON
}

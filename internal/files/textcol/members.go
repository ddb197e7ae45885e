package textcol

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"skein/internal/base/jsondoc"
	"skein/internal/exec/scalar/casts"
)

// Objects beyond these limits are no structs. Their keys are probably data, and a profile for each would take unbounded memory.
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
	irregular bool  // neither a struct nor a map holds the objects

	mayBeMap bool // see Nested.Lists
	// values is set once no struct holds the objects. It then has the values of all keys, and list only counts the keys.
	values  *Profile
	tooMany bool // there are more than maxMembers keys
	// added and pairs count the objects and their members. Unlike objects, they add up in a merge.
	added, pairs int64
	keys         [][]byte // scratch space of repeatsKey
}

type member struct {
	key     string
	profile Profile
	seenIn  int64 // the number of the last object that had the key
}

// ownMembers returns the members of p, which it creates at first.
func (p *Profile) ownMembers(mayBeMap bool) *members {
	if p.members == nil {
		p.members = &members{byKey: map[string]*member{}, mayBeMap: mayBeMap}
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

// giveUpStruct merges the profiles of all keys, because the objects may still turn out to be a map.
func (m *members) giveUpStruct() {
	if !m.mayBeMap {
		m.giveUp()
	} else if m.values == nil {
		m.values = m.allValues()
		for _, field := range m.list {
			field.profile = Profile{}
		}
		m.all = m.values.allMembers()
	}
}

// allValues returns the profile of the values of all keys.
func (m *members) allValues() *Profile {
	if m.values != nil {
		return m.values
	}
	all := new(Profile)
	for _, field := range m.list {
		all.Merge(&field.profile, "")
	}
	return all
}

// sparseShare is DuckDB's threshold for a map: the average object has at most one in so many of the keys.
const sparseShare = 10

// isSparse reports whether the keys vary as data does. A few keys that are all rare are still fields.
func (m *members) isSparse() bool {
	keys := int64(len(m.list))
	return m.mayBeMap && keys >= sparseShare && m.pairs*sparseShare <= m.added*keys
}

// isFieldName reports whether SQL could name a further field by a key.
func (m *members) isFieldName(key string) bool {
	differsInCase := func(known *member) bool { return strings.EqualFold(known.key, key) }
	return key != "" && len(key) <= maxKeyBytes && !slices.ContainsFunc(m.list, differsInCase)
}

// of finds or adds a member. It returns nil if there are too many, or if it has given up.
func (m *members) of(key []byte) *member {
	if known := m.byKey[string(key)]; known != nil || m.tooMany {
		return known
	}
	added := &member{key: string(key)}
	m.tooMany = len(m.list) == maxMembers
	if m.tooMany || !m.isFieldName(added.key) {
		m.giveUpStruct()
	}
	if m.tooMany || m.irregular {
		return nil
	}
	m.list, m.byKey[added.key] = append(m.list, added), added
	if m.values == nil {
		m.all++
	}
	return added
}

// update changes the profile of a key of the current object, or gives up.
func (m *members) update(key []byte, change func(*Profile)) {
	field := m.of(key)
	if m.values != nil {
		change(m.values)
		m.all = m.values.allMembers()
		return
	}
	if field == nil || field.seenIn == m.objects { // A struct would lose one value of a repeated key.
		m.giveUp()
		return
	}
	field.seenIn = m.objects
	m.all -= field.profile.allMembers()
	change(&field.profile)
	m.all += field.profile.allMembers()
	if m.all > maxAllMembers {
		m.giveUpStruct()
	}
}

func (m *members) add(v jsondoc.Value, line int64, c *Conventions, depth int) {
	m.objects++
	m.added++
	for key := v.First(); key.Exists() && !m.irregular; key = key.NextKey() {
		name, err := key.Text()
		if err != nil || depth >= maxStructDepth {
			m.giveUp()
			return
		}
		m.pairs++
		m.update(name, func(p *Profile) { p.addJSON(key.Next(), line, c, level{objects: depth + 1}) })
	}
	if m.values != nil && m.repeatsKey(v) {
		m.giveUp()
	}
}

// repeatsKey reports whether an object, whose keys are valid, has one of them twice.
func (m *members) repeatsKey(v jsondoc.Value) bool {
	m.keys = m.keys[:0]
	for key := v.First(); key.Exists(); key = key.NextKey() {
		quoted := key.Raw()
		name := quoted[1 : len(quoted)-1]
		if bytes.IndexByte(name, '\\') >= 0 {
			name, _ = key.Text()
			name = bytes.Clone(name)
		}
		m.keys = append(m.keys, name)
	}
	slices.SortFunc(m.keys, bytes.Compare)
	return len(slices.CompactFunc(m.keys, bytes.Equal)) < len(m.keys)
}

func (m *members) merge(o *members, file string) {
	m.objects++
	if o.irregular {
		m.giveUp()
	}
	m.added, m.pairs = m.added+o.added, m.pairs+o.pairs
	if o.values != nil && !m.irregular {
		m.giveUpStruct()
	}
	if o.values != nil && m.values != nil {
		m.values.Merge(o.values, file)
		m.all, m.tooMany = m.values.allMembers(), m.tooMany || o.tooMany
	}
	for i := 0; i < len(o.list) && !m.irregular; i++ {
		m.update([]byte(o.list[i].key), func(p *Profile) { p.Merge(&o.list[i].profile, file) })
	}
}

// nestedString returns the class of a string in a struct or a list. A cast converts such a string, so only ISO dates count.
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

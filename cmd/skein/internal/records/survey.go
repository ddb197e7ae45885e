package records

import (
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/cmd/skein/internal/records/connect"
	"skein/internal/base/coltype"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/scalar"
	"skein/internal/files/textcol"
	"skein/sql"
)

const maxNameBytes = 63

var leftOutNotice = fmt.Sprintf("some fields cannot become columns, and are ignored: a name is empty or has more than %d bytes, or there are more than %d",
	maxNameBytes, sql.MaxColumns)

// survey infers columns from fields.
type survey struct {
	fields  []*surveyed // in the order of their first occurrence
	byName  map[string]*surveyed
	groups  map[string]*spellings
	record  int  // to which the next fields belong
	leftOut bool // see leftOutNotice

	conventions textcol.Conventions
	parser      jsondoc.Parser
}

type surveyed struct {
	name     string
	group    *spellings
	first    int // record
	records  int
	profile  textcol.Profile // of the values without a schema
	declared arrow.DataType  // holds the others
	last     *connect.Type
	aliased  bool // another field relies on its column
}

func newSurvey() *survey {
	return &survey{byName: map[string]*surveyed{}, groups: map[string]*spellings{}, conventions: textcol.Conventions{JSON: true}}
}

func isColumnName(name []byte) bool { return len(name) > 0 && len(name) <= maxNameBytes }

func (s *survey) add(name []byte, value document) {
	f := s.byName[string(name)]
	if f == nil {
		if !isColumnName(name) || len(s.fields) >= sql.MaxColumns {
			s.leftOut = true
			return
		}
		f = &surveyed{name: string(name), group: s.groupOf(string(name)), first: s.record}
		s.fields, s.byName[f.name] = append(s.fields, f), f
	}
	f.records++
	f.group.note(f, s.record)
	switch {
	case value.typ != nil:
		if value.typ != f.last {
			f.declared, f.last = commonType(f.declared, value.typ.SQL), value.typ
		}
	case connect.Unavailable(value.Raw()):
	case value.is(jsondoc.Array): // Its elements are not indexed yet.
		if array, err := s.parser.ParseTop(value.Raw()); err == nil {
			f.profile.AddJSON(array, -1, &s.conventions)
		}
	default:
		f.profile.AddJSON(value.Value, -1, &s.conventions)
	}
}

// addObject adds the fields of an object, and returns their names.
func (s *survey) addObject(object document) (names []string) {
	if !object.is(jsondoc.Object) {
		return nil
	}
	s.record++
	for key := object.First(); key.Exists(); key = key.NextKey() {
		if name, err := key.Text(); err == nil {
			s.add(name, document{key.Next(), object.typ.Field(name)})
			names = append(names, string(name))
		}
	}
	return names
}

// commonType returns a type for the values of two types. The first may be nil.
func commonType(x, y arrow.DataType) arrow.DataType {
	if x == nil || arrow.TypeEqual(x, y) {
		return y
	}
	if common, err := scalar.CommonType(x, y); err == nil {
		return common
	}
	return catalog.Text
}

func (s *survey) columns() (columns []Column) {
	s.mergeRenamed()
	firsts := s.mergeSpellings()
	for _, f := range s.fields {
		typ := s.typeOf(f)
		c := Column{Name: f.name, Type: catalog.TypeName(typ), Records: f.records, First: f.first, Respelled: firsts[f.group] != f}
		if f.last != nil && arrow.TypeEqual(typ, f.last.SQL) {
			c.Default = f.last.Default
		}
		columns = append(columns, c)
	}
	return columns
}

// mergeRenamed leaves a field that has occurred under two names with the former, which the records of both versions know.
func (s *survey) mergeRenamed() {
	s.fields = slices.DeleteFunc(s.fields, func(f *surveyed) bool {
		for i := 0; f.last != nil && !f.aliased && i < len(f.last.Aliases); i++ {
			if former := s.byName[f.last.Aliases[i]]; former != nil {
				former.records, former.declared, former.aliased = former.records+f.records, commonType(former.declared, f.declared), true
				delete(s.byName, f.name)
				return true
			}
		}
		return false
	})
}

func (s *survey) typeOf(f *surveyed) arrow.DataType {
	if f.declared != nil && f.profile.Empty() {
		return f.declared
	}
	c := &textcol.Column{Name: f.name, Profile: &f.profile}
	textcol.Decide([]*textcol.Column{c}, &s.conventions, ",")
	switch {
	case coltype.IsJSON(c.Type):
		c.Type = catalog.JSONB
	case c.Spelling.Order != 0: // A single record does not show the order of day and month.
		c.Type = catalog.Text
	}
	return commonType(f.declared, c.Type)
}

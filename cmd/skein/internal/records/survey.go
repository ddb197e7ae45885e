package records

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/cmd/skein/internal/records/connect"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/scalar"
	"skein/internal/files/textcol"
	"skein/internal/types/coltype"
	"skein/sql"
)

const maxNameBytes = 63

var leftOutNotice = fmt.Sprintf("some fields cannot become columns, and are ignored: a name is empty or has more than %d bytes, or there are more than %d",
	maxNameBytes, sql.MaxColumns)

// survey infers columns from fields.
type survey struct {
	fields  []*surveyed // in the order of their first occurrence
	byName  map[string]*surveyed
	aliases map[string]*surveyed // by the other names that aliases relate to them
	groups  map[string]*spellings
	object  *connect.Type // of the object in addObject
	valued  int           // counts the fields that have a first value
	record  int           // to which the next fields belong
	leftOut bool          // see leftOutNotice

	conventions textcol.Conventions
	parser      jsondoc.Parser
}

type surveyed struct {
	hasValues  bool // other than nulls and empty arrays
	name       string
	group      *spellings
	first      int // record
	records    int
	profile    textcol.Profile // of the values without a schema
	declared   arrow.DataType  // holds the others
	last       *connect.Type
	initial    firstValue
	formerName string // an alias of the first value's field that a later record has used
}

func newSurvey() *survey {
	return &survey{byName: map[string]*surveyed{}, aliases: map[string]*surveyed{}, groups: map[string]*spellings{}, conventions: textcol.Conventions{JSON: true}}
}

func isColumnName(name []byte) bool { return len(name) > 0 && len(name) <= maxNameBytes }

func (s *survey) add(name []byte, value document) {
	f := s.byName[string(name)]
	if f == nil {
		f = s.renamed(string(name), value.typ)
	}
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
	s.noteFirst(f, value)
	if value.typ == nil {
		s.profile(f, value)
	} else if value.typ != f.last {
		f.declared, f.last = commonType(f.declared, value.typ.SQL), value.typ
		s.noteAliases(f, value.typ)
	}
}

// profile adds a value without a schema.
func (s *survey) profile(f *surveyed, value document) {
	switch {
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
	s.record, s.object = s.record+1, object.typ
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
	firsts := s.mergeSpellings()
	for _, f := range s.fields {
		typ := s.typeOf(f)
		c := Column{Name: f.name, Type: catalog.TypeName(typ), Records: f.records, First: f.first, Respelled: firsts[f.group] != f}
		if first := f.initial; first.declared != nil && sameType(typ, first.typ) {
			c.Default = first.declared.Default().SQL
		}
		columns = append(columns, c)
	}
	return columns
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

package records

import (
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/cmd/skein/internal/records/connect"
	"skein/internal/types/coltype"
)

// Addition is a new column that later records may widen.
type Addition struct {
	Column
	Note  Note
	Doubt string // a warning about its default, which follows the column's name; or ""
}

// HoldsAll reports whether the column is one of those for a mixture of values.
func (a Addition) HoldsAll() bool {
	return !a.Note.Empty && (a.Type == catalog.TypeName(catalog.Text) || a.Type == catalog.TypeName(catalog.JSONB))
}

// firstValue describes the first value of a field that shows a type.
type firstValue struct {
	typ           arrow.DataType // nil until there is one
	declared      *connect.Type
	record, order int
	empty         bool // an array without elements
}

func (s *survey) noteFirst(f *surveyed, value document) {
	if value.typ == nil && (value.isNull() || connect.Unavailable(value.Raw())) {
		return
	}
	f.hasValues = f.hasValues || value.typ != nil || !isEmptyArray(value.Raw())
	if f.initial.typ != nil {
		return
	}
	s.valued++
	f.initial = firstValue{declared: value.typ, record: s.record, order: s.valued}
	if value.typ != nil {
		f.initial.typ = value.typ.SQL
	} else {
		f.initial.typ, f.initial.empty = s.typeOfValue(value), isEmptyArray(value.Raw())
	}
}

// typeOfValue infers the type of a value without a schema.
func (s *survey) typeOfValue(value document) arrow.DataType {
	switch string(value.Raw()) {
	case `"NaN"`, `"Infinity"`, `"-Infinity"`:
		return catalog.Double
	}
	var f surveyed
	s.profile(&f, value)
	return s.typeOf(&f)
}

// additions returns the surveyed columns as their first values make them. A column whose surveyed values are a
// mixture starts as text or jsonb. It cannot become that later, because one bad record would then break the queries of the column.
func (s *survey) additions() (all []Addition) {
	for i, c := range s.columns() {
		all = append(all, s.additionOf(s.fields[i], c))
	}
	return all
}

func (s *survey) additionOf(f *surveyed, c Column) Addition {
	first, typ := f.initial, s.typeOf(f)
	var note Note
	switch {
	case first.typ == nil:
		note.Empty = true
	case holdsAll(typ) && !f.hasValues:
		note.Empty = true
	case holdsAll(typ), first.widensTo(typ): // That saves rewriting the table.
	default:
		typ, note.Empty = first.typ, first.empty
	}
	note.Inferred = catalog.TypeName(typ)
	initial := first.declared.Default()
	c.Type, c.Default = note.Inferred, initial.SQL
	if first.typ != nil && holdsAll(typ) && !sameType(typ, first.typ) {
		c.Default = ""
	}
	return Addition{c, note, initial.Doubt}
}

// widensTo reports whether widening the first value's type for each later value certainly leads to the type of them all.
func (v firstValue) widensTo(all arrow.DataType) bool {
	if holdsAll(all) || isDecimal(leafOf(all)) || coltype.IsJSON(v.typ) && !v.empty {
		return false
	}
	return v.empty || sameType(wider(v.typ, all), all)
}

// renamed returns the surveyed field that a new name stands for, by its aliases or by those of earlier records, or nil.
func (s *survey) renamed(name string, typ *connect.Type) *surveyed {
	f := s.aliases[name]
	for i := 0; f == nil && typ != nil && i < len(typ.Aliases); i++ {
		if f = s.byName[typ.Aliases[i]]; f == nil {
			f = s.aliases[typ.Aliases[i]]
		}
	}
	if f == nil || s.object.Field([]byte(f.name)) != nil {
		return nil
	}
	if former := f.initial.declared; former != nil && slices.Contains(former.Aliases, name) && (typ == nil || len(typ.Aliases) == 0) {
		f.formerName = name
	}
	s.aliases[name] = f
	return f
}

// preferFormerNames gives a field the name that the records of its older version have, even if those come later.
func (s *survey) preferFormerNames() {
	for _, f := range s.fields {
		if f.formerName != "" && s.byName[f.formerName] == nil {
			f.name, s.byName[f.formerName] = f.formerName, f
		}
	}
}

// position orders fields by their first values. Those that have none come last.
func (f *surveyed) position() int {
	if f.initial.typ == nil {
		return math.MaxInt32
	}
	return f.initial.order
}

// isInFirstRecord reports whether the first record with any value has one for a field. The fields are ordered by position.
func (s *survey) isInFirstRecord(name string) bool {
	return s.byName[name].initial.record == s.fields[0].initial.record
}

// noteAliases lets the former names of a field find it.
func (s *survey) noteAliases(f *surveyed, typ *connect.Type) {
	for _, alias := range typ.Aliases {
		if s.aliases[alias] == nil && len(s.aliases) < maxCachedNames {
			s.aliases[alias] = f
		}
	}
}

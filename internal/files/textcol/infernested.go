package textcol

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/arrowtype"
	"skein/internal/base/coltype"
)

// inferObject returns a struct or map type that holds all objects without loss, or else JSON. m may be nil.
func (n Nested) inferObject(m *members) arrow.DataType {
	switch {
	case m != nil && m.tooMany:
		return arrowtype.EntriesOf(catalog.Text, n.inferMember(m.values))
	case m == nil || len(m.list) == 0 || m.values != nil:
		return catalog.JSON
	}
	fields := make([]arrow.Field, len(m.list))
	for i, field := range m.list {
		fields[i] = arrow.Field{Name: field.key, Type: n.inferMember(&field.profile), Nullable: true}
	}
	return arrow.StructOf(fields...)
}

func (n Nested) inferMember(p *Profile) arrow.DataType {
	switch k := p.classes; {
	case k == object:
		return n.inferObject(p.members)
	case k == array:
		return n.inferArray(p.elements)
	case k == trueFalse:
		return catalog.Boolean
	case k == timeOfDay:
		return catalog.Time
	case k.has(date) && k.only(dates):
		dt, _ := inferDate(new(Column), k, new(Conventions), "")
		return dt
	case k.only(jsonString | dates | timeOfDay | nonFinite):
		return catalog.Text
	case k.only(numbers):
		if dt := p.magnitude.typeFor(k, !k.has(Marks{}.fractions())); dt != nil {
			return dt
		}
	}
	return catalog.JSON
}

// inferArray returns the type of arrays. elements is nil for arrays that are nested too deeply for a list.
func (n Nested) inferArray(elements *Profile) arrow.DataType {
	if elements == nil {
		return catalog.JSON
	}
	dt := n.inferMember(elements)
	switch k := elements.classes; {
	case k == 0: // A list of JSON takes whatever a later file brings.
		dt = catalog.JSON
	case k.only(dates|timeOfDay) && !n.Times:
		dt = catalog.Text
	}
	if !n.Lists && !isPlainElement(elements, dt) {
		return catalog.JSON
	}
	return arrow.ListOf(dt)
}

// isPlainElement reports whether elements of a type make a list even without Nested.Lists.
func isPlainElement(p *Profile, dt arrow.DataType) bool {
	return dt.ID() != arrow.LIST && !coltype.IsJSON(dt) && p.classes != nonFinite
}

// Shape describes what Nested has added to a type that was inferred from the profile. irregular says that no format gives
// back the text of each time and timestamp in it.
func (p *Profile) Shape(dt arrow.DataType) (s arrowtype.Shape, irregular bool) {
	if !coltype.IsNested(dt) || !p.style.has(nestedLists) {
		return s, false
	}
	w := shaper{document: arrowtype.Compact}
	if p.isSpaced() {
		w.document = arrowtype.Spaced
	}
	s = w.shape(p, dt, false)
	return s, w.irregular
}

// shaper walks a profile beside its type.
type shaper struct {
	document  string
	irregular bool
}

// shape returns the shape of a value. inDocument says that the value is part of one that is JSON without Nested.Lists.
func (w *shaper) shape(p *Profile, dt arrow.DataType, inDocument bool) (s arrowtype.Shape) {
	parts := coltype.Parts(dt)
	switch {
	case dt.ID() == arrow.TIME64:
		format, exact := p.TimeFormat()
		w.irregular = w.irregular || !exact
		return arrowtype.Shape{TimeFormat: format, DateFormat: arrowtype.DateAsText}
	case dt.ID() == arrow.STRUCT:
		fields := make([]arrowtype.Shape, len(parts))
		for i, field := range p.members.list {
			fields[i] = w.shape(&field.profile, parts[i], inDocument)
		}
		s = arrowtype.Nested(fields...)
	case dt.ID() != arrow.LIST && inDocument:
		return w.dateShape(p, dt)
	case dt.ID() != arrow.LIST:
		return s
	case p.classes == object:
		inDocument = true
		s = arrowtype.MapOf(arrowtype.Shape{}, w.shape(p.members.values, coltype.Parts(parts[0])[1], true))
	case p.elements.classes.has(date):
		inDocument = inDocument || !isPlainElement(p.elements, parts[0])
		s = arrowtype.ListOf(w.dateShape(p.elements, parts[0]))
	default:
		inDocument = inDocument || !isPlainElement(p.elements, parts[0])
		s = arrowtype.ListOf(w.shape(p.elements, parts[0], inDocument))
	}
	if inDocument {
		s.Document = w.document
	}
	return s
}

func (w *shaper) dateShape(p *Profile, dt arrow.DataType) arrowtype.Shape {
	if dt.ID() != arrow.DATE32 && dt.ID() != arrow.TIMESTAMP {
		return arrowtype.Shape{}
	}
	w.irregular = w.irregular || dt.ID() == arrow.TIMESTAMP
	switch {
	case p.style.has(suffixZ):
		return arrowtype.Shape{DateFormat: arrowtype.DateWithZ}
	case p.style.has(separatorT):
		return arrowtype.Shape{DateFormat: arrowtype.DateWithT}
	}
	return arrowtype.Shape{DateFormat: arrowtype.DateAsText}
}

package textcol

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
)

// inferObject returns a struct or map type that holds all objects without loss, or else JSON. m may be nil.
func (c *Conventions) inferObject(m *members) arrow.DataType {
	if m == nil || len(m.list) == 0 && !m.tooMany {
		return catalog.JSON
	}
	if m.tooMany || m.isSparse() {
		// The fields of a struct can have different types, so it is better than a map of JSON.
		if value := c.inferMember(m.allValues()); m.values != nil || !coltype.IsJSON(value) {
			return arrowtype.EntriesOf(catalog.Text, value)
		}
	}
	if m.values != nil {
		return catalog.JSON
	}
	fields := make([]arrow.Field, len(m.list))
	for i, field := range m.list {
		fields[i] = arrow.Field{Name: field.key, Type: c.inferMember(&field.profile), Nullable: true}
	}
	return arrow.StructOf(fields...)
}

func (c *Conventions) inferMember(p *Profile) arrow.DataType {
	if dt := c.patternedType(p); dt != nil {
		return dt
	}
	switch k := p.classes; {
	case k == object:
		return c.inferObject(p.members)
	case k == array:
		return c.inferArray(p.elements)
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
func (c *Conventions) inferArray(elements *Profile) arrow.DataType {
	if elements == nil {
		return catalog.JSON
	}
	dt := c.inferMember(elements)
	switch k := elements.classes; {
	case k == 0: // A list of JSON takes whatever a later file brings.
		dt = catalog.JSON
	case k.only(dates|timeOfDay) && !c.Nested.Times:
		dt = catalog.Text
	}
	if !c.Nested.Lists && !isPlainElement(elements, dt) {
		return catalog.JSON
	}
	return arrow.ListOf(dt)
}

// isPlainElement reports whether elements of a type make a list even without Nested.Lists.
func isPlainElement(p *Profile, dt arrow.DataType) bool {
	return dt.ID() != arrow.LIST && !coltype.IsJSON(dt) && p.classes != nonFinite
}

// Shape describes what Nested has added to a type that was inferred from the profile.
func (p *Profile) Shape(dt arrow.DataType) arrowtype.Shape {
	switch {
	case !coltype.IsNested(dt) || !p.style.has(nestedLists):
		return arrowtype.Shape{}
	case p.isSpaced():
		return p.shape(dt, arrowtype.Spaced, false)
	}
	return p.shape(dt, arrowtype.Compact, false)
}

// shape returns the shape of a value at any depth. inDocument says that it is part of one that is JSON without Nested.Lists.
func (p *Profile) shape(dt arrow.DataType, spacing string, inDocument bool) (s arrowtype.Shape) {
	parts := coltype.Parts(dt)
	switch {
	case dt.ID() == arrow.TIME64:
		format, exact := p.TimeFormat()
		return arrowtype.Shape{TimeFormat: format, DateFormat: arrowtype.DateAsText, Irregular: !exact}
	case p.needsPattern(dt):
		return arrowtype.Shape{DateFormat: arrowtype.DateAsText, Irregular: true}
	case !coltype.IsNested(dt) && inDocument:
		return p.dateShape(dt)
	case !coltype.IsNested(dt):
		return s
	case dt.ID() == arrow.STRUCT:
		fields := make([]arrowtype.Shape, len(parts))
		for i, field := range p.members.list {
			fields[i] = field.profile.shape(parts[i], spacing, inDocument)
		}
		s = arrowtype.Nested(fields...)
	case p.classes == object:
		inDocument = true
		s = arrowtype.MapOf(arrowtype.Shape{}, p.members.allValues().shape(coltype.Parts(parts[0])[1], spacing, true))
		s.WasStruct = p.members.values == nil
	default:
		inDocument = inDocument || !isPlainElement(p.elements, parts[0])
		s = arrowtype.ListOf(p.elements.shape(parts[0], spacing, inDocument || p.elements.classes.has(date)))
	}
	if inDocument {
		s.Document = spacing
	}
	return s
}

func (p *Profile) dateShape(dt arrow.DataType) arrowtype.Shape {
	switch {
	case dt.ID() == arrow.DATE32:
		return arrowtype.Shape{DateFormat: arrowtype.DateAsText}
	case dt.ID() != arrow.TIMESTAMP:
		return arrowtype.Shape{}
	case p.style.has(suffixZ):
		return arrowtype.Shape{DateFormat: arrowtype.DateWithZ, Irregular: true}
	case p.style.has(separatorT):
		return arrowtype.Shape{DateFormat: arrowtype.DateWithT, Irregular: true}
	}
	return arrowtype.Shape{DateFormat: arrowtype.DateAsText, Irregular: true}
}

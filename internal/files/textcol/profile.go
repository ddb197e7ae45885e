package textcol

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/jsondoc"
	"skein/internal/exec/scalar/arrayfn"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/shapefit"
	"skein/internal/files/textrows"
)

// Profile summarizes the values of a column. The zero value is that of no values. The method sent lists the fields too.
type Profile struct {
	classes   class
	magnitude magnitude
	ruledOut  Order
	patterns  matches
	times     timeShapes
	style     jsonStyle // with Nested.Lists
	// typed and texts count the values that look like another type, and the rest.
	typed, texts int64
	// The first value that is text, that is padded, that needs a decision, that spells NULL.
	text, padded, doubtful, null example
	elements                     *Profile // of JSON arrays
	members                      *members // of JSON objects, with Conventions.Structs
	merged                       string   // describes two values that are equal only as numbers
}

// example is a value and its place, for a notice.
type example struct {
	file  string
	line  int64
	value string
	isRow bool // the line is a row of a sheet
}

func (e *example) keep(p []byte, line int64) {
	if e.line == 0 {
		*e = example{line: line, value: strings.ToValidUTF8(string(p[:min(len(p), 40)]), "")}
	}
}

func (e example) String() string {
	if e.line < 0 {
		return fmt.Sprintf("%q", e.value)
	}
	unit := "line"
	if e.isRow {
		unit = "row"
	}
	return strings.TrimSuffix(fmt.Sprintf("%q in %s %d of %s", e.value, unit, e.line, e.file), " of ")
}

// Merge adds the values of o, which come later. file names where they are from, or is "".
func (p *Profile) Merge(o *Profile, file string) {
	p.classes |= o.classes
	p.ruledOut |= o.ruledOut
	p.times |= o.times
	p.style |= o.style
	p.patterns = matches{p.patterns.fit | o.patterns.fit, p.patterns.miss | o.patterns.miss}
	p.merged = cmp.Or(p.merged, o.merged)
	p.magnitude.merge(o.magnitude)
	p.typed, p.texts = p.typed+o.typed, p.texts+o.texts
	for _, e := range [...][2]*example{{&p.text, &o.text}, {&p.padded, &o.padded}, {&p.doubtful, &o.doubtful}, {&p.null, &o.null}} {
		if e[0].line == 0 {
			*e[0] = *e[1]
			e[0].file += file
		}
	}
	if o.members != nil {
		p.ownMembers(o.members.mayBeMap).merge(o.members, file)
	}
	if o.elements != nil {
		if p.elements == nil {
			p.elements = new(Profile)
		}
		p.elements.Merge(o.elements, file)
	}
}

// Empty reports whether the column has no values.
func (p *Profile) Empty() bool { return p.classes == 0 }

// Integers reports whether the column has no values but integers.
func (p *Profile) Integers() bool { return p.classes.only(integer) }

// DateMarks is equal for two profiles whose numeric dates have the same separators.
func (p *Profile) DateMarks() uint64 { return uint64(p.classes & (dotted | dashed)) }

// IsText reports whether the column is text, whatever values are added.
func (p *Profile) IsText() bool { return p.classes.has(other) }

// MayGetType reports whether a column that is text so far could get a type from further values, as ambiguous dates can.
func (p *Profile) MayGetType() bool {
	return !p.classes.has(other|padded) && !p.classes.only(spelledNull)
}

// Points reports whether a column has numbers such as 1.200, whose point may group thousands, and numbers such as 1.5, whose point cannot.
func (p *Profile) Points() (doubtful, decimal bool) {
	return p.classes.has(pointOrGroup), p.classes.has(point | groupedPoint)
}

// Covers reports whether adding the values of o would leave the decisions of Decide as they
// are. It may report false although they would stay.
func (p *Profile) Covers(o *Profile) bool {
	known, m := p.classes, p.magnitude
	if known.has(point) && known.only(Marks{}.accepted()|spelledNull) {
		known |= integer | exponent | pointOrGroup
	}
	if m.merge(o.magnitude); !m.beyondInt64 && !m.beyondDouble {
		m.whole, m.scale = p.magnitude.whole, p.magnitude.scale // the digits matter only for a decimal
	}
	if !m.mayMerge() && m.zeroPlaces == p.magnitude.zeroPlaces {
		m.fewestPlaces = p.magnitude.fewestPlaces
	}
	return o.classes.only(known) && o.ruledOut&^p.ruledOut == 0 && m == p.magnitude
}

// AddColumn adds a column of a CSV block whose rows have width fields. It stops early in a
// column that is plainly text.
func (p *Profile) AddColumn(b *textrows.Block, column, width int, c *Conventions) {
	p.addColumn(b, column, width, c, 16)
}

// AddWholeColumn is AddColumn for a column whose texts are bad values, after which the good ones still decide the type.
func (p *Profile) AddWholeColumn(b *textrows.Block, column, width int, c *Conventions) {
	p.addColumn(b, column, width, c, math.MaxInt64)
}

func (p *Profile) addColumn(b *textrows.Block, column, width int, c *Conventions, enoughText int64) {
	fast := c.Nulls == nil && c.True == nil && c.False == nil && c.Patterns == Patterns{}
	cells, data := b.Cells, b.Data
	for r, i := 0, column; i < len(cells); r, i = r+1, i+width {
		text := cells[i].Text(data)
		if fast {
			if _, ok := casts.ISODate(text); ok && text[0] == '2' && text[1] < '2' || ok && text[0] == '1' && text[1] > '6' {
				p.classes |= date | unzoned
				p.typed++
				continue
			}
			if k := plainNumber(text, &p.magnitude); k.has(integer | point) {
				p.classes |= k
				p.typed++
				continue
			}
		}
		p.Add(text, cells[i].Kind(), b.Rows[r].Line, c)
		if p.texts > enoughText && p.patterns.all() == 0 && (p.texts > p.typed || !p.classes.has(numbers|dates|trueFalse)) {
			return
		}
	}
}

// Add adds one CSV field. A value without a line has the line -1.
func (p *Profile) Add(text []byte, kind textrows.Kind, line int64, c *Conventions) {
	// A program that quotes only some fields quotes "NA" to keep it text.
	if c.isNull(text, kind, kind == textrows.Bare || c.QuotedNulls || len(text) == 0) {
		if len(text) > 0 && c.Nulls == nil {
			p.classes |= spelledNull
			if len(trim(text)) > 0 {
				p.null.keep(text, line)
			}
		}
		return
	}
	p.patterns.add(text, &c.Patterns)
	p.note(p.classify(trim(text), c), text, line)
}

func (p *Profile) classify(text []byte, c *Conventions) class {
	if len(text) == 0 {
		return other
	}
	if c.True != nil || c.False != nil {
		if _, found := c.boolean(text); found {
			return trueFalse
		}
	} else if k := classifyWord(text); k != other {
		return k
	}
	if k := classifyNumber(text, &p.magnitude); k != other {
		return k
	}
	if c.Times && shapefit.IsTimeOfDay(text) {
		p.times.add(text)
		return timeOfDay
	}
	k, ruledOut := classifyDate(text, c.DateOrder)
	p.ruledOut |= ruledOut
	return k
}

func (p *Profile) note(k class, text []byte, line int64) {
	p.classes |= k
	switch {
	case k.has(other | jsonString):
		p.texts++
		p.text.keep(text, line)
		return
	case k == padded:
		p.padded.keep(text, line)
	case k.has(orderNeeded|shortYear) || k.has(numbers) && !k.has(integer|exponent|nonFinite|point):
		p.doubtful.keep(text, line)
	}
	p.typed++
}

// AddJSON adds a JSON value. Of strings, only dates, times and non-finite numbers get a type.
func (p *Profile) AddJSON(v jsondoc.Value, line int64, c *Conventions) {
	p.addJSON(v, line, c, level{})
}

// level is the place of a JSON value within its column.
type level struct {
	objects int // around the value
	arrays  int // around the value, within the innermost object
}

func (p *Profile) addJSON(v jsondoc.Value, line int64, c *Conventions, at level) {
	raw := v.Raw()
	if c.Nested.Lists {
		p.style.addSpacing(v)
	}
	if c.Patterns != (Patterns{}) && v.Kind() != jsondoc.Null {
		text, _ := v.Text() // Reading reports a bad escape.
		p.patterns.add(text, &c.Patterns)
	}
	switch v.Kind() {
	case jsondoc.Number:
		k := classifyNumber(raw, &p.magnitude)
		p.magnitude.trailingZero, p.magnitude.zeroPlaces = false, 0
		if k.has(pointOrGroup | bareExponent) {
			k = point
		}
		p.note(k, raw, line)
	case jsondoc.Boolean:
		p.note(trueFalse, raw, line)
	case jsondoc.Object:
		p.note(object, raw, line)
		if c.Structs {
			p.ownMembers(c.Nested.Lists).add(v, line, c, at.objects)
		}
	case jsondoc.Array:
		p.note(array, raw, line)
		if p.elements == nil {
			p.elements = new(Profile)
		}
		at.arrays++
		innermost := !c.Nested.Lists || at.arrays == arrayfn.MaxDimensions
		for e := v.First(); e.Exists(); e = e.Next() {
			if innermost && e.Kind() == jsondoc.Array {
				p.elements.classes |= array // It stays JSON.
			} else {
				p.elements.addJSON(e, line, c, at)
			}
		}
	case jsondoc.String:
		text, k := raw[1:len(raw)-1], jsonString
		if c.Nested.Lists {
			p.style.addString(text)
		}
		switch s := string(text); {
		case s == "NaN" || s == "Infinity" || s == "-Infinity":
			k = nonFinite
		case (c.Times && at.objects == 0 || c.Nested.Times) && shapefit.IsTimeOfDay(text):
			p.times.add(text)
			k = timeOfDay
		case p.texts <= p.typed:
			if d, ruledOut := classifyDate(text, c.DateOrder); d != other {
				k, p.ruledOut = d, p.ruledOut|ruledOut
			}
		}
		if at.objects > 0 || at.arrays > 0 && c.Nested.Lists {
			k = nestedString(v, k)
		}
		if k.has(clock) && c.Nested.Lists {
			p.style.addTimestamp(text)
		}
		p.note(k, text, line)
	}
}

// Family is a group of types whose values look alike.
type Family uint8

// The families.
const (
	Missing Family = iota // NULL
	Text
	Number
	Datetime
	Boolean
)

// FamilyOfType returns what the values of a type look like. Text stands for any value.
func FamilyOfType(dt arrow.DataType) Family {
	switch {
	case isNumber(dt):
		return Number
	case dt.ID() == arrow.DATE32, dt.ID() == arrow.TIMESTAMP:
		return Datetime
	}
	return Text
}

// FamilyOf returns what a CSV field looks like. Single letters, yes and no are text.
func FamilyOf(text []byte, c *Conventions) Family {
	var p Profile
	switch p.Add(text, textrows.Bare, -1, c); {
	case p.classes.only(spelledNull):
		return Missing
	case p.classes.has(numbers&^nonFinite | padded):
		return Number
	case p.classes.has(date), p.patterns.fit != 0:
		return Datetime
	case p.classes.has(trueFalse):
		return Boolean
	}
	return Text
}

package textcol

import (
	"cmp"
	"fmt"

	"skein/columnar"
	"skein/internal/exec/assign"
	"skein/internal/exec/scalar/dateorder"
)

// OrderHint names the option that chooses the order of day and month.
func OrderHint(s Syntax) string { return orderHint(&Conventions{Syntax: s}) }

// ByMarks is the Spelling.Order of a list, a struct or stored text whose dates are read by dateorder.Auto.
const ByMarks = DMY | MDY

// throughTexts sets up the conversion to a list or a struct whose dates have an order. It reads them as text first.
func (c *Converter) throughTexts(name string) error {
	spelling, shape := c.spelling, dateorder.AsTexts(c.public)
	spelling.Order = 0
	texts, err := newConverter(name, shape, spelling, c.conventions)
	if err != nil {
		return err
	}
	cast, err := assign.NewCast(name, shape, c.public, c.conventions.Zone)
	order := cmp.Or(dateorder.Order(c.spelling.Order.String()), dateorder.Auto)
	toDates := func(v *columnar.Vector, sel []int32) (*columnar.Vector, error) {
		v, err := order.Rewrite(v, c.public, sel)
		if err != nil {
			return nil, err
		}
		return cast.Apply(v, sel)
	}
	c.convert = func(fail Fail) *columnar.Vector {
		texts.values, texts.Places = c.values, c.Places
		texts.data, texts.cells, texts.width, texts.rows = c.data, c.cells, c.width, c.rows
		texts.out.Len, texts.out.Valid = c.rows, nil
		v := texts.convert(fail)
		c.Nulls = texts.Nulls
		if v == nil {
			return nil
		}
		return c.apply(toDates, v, fail)
	}
	return err
}

// CloseDates gives an order to the shares of a declared column of dates that Decide has left open, and returns notices.
// With dateorder.Auto only dates with dots get one, and with "" none. c has the options of the user.
func (col *Column) CloseDates(open dateorder.Order, c *Conventions, syntax Syntax) (notices []string) {
	if !dateorder.HasDates(col.Type) || col.Spelling.Pattern != "" {
		return nil
	}
	isNested := !dateorder.IsDated(col.Type)
	for _, s := range col.shares {
		p := &s.Profile
		switch {
		case c.DateOrder != 0 || s.Spelling.Order != 0 || !isNested && !p.classes.has(orderNeeded):
		case open != dateorder.Auto:
			s.Spelling.Order = OrderOf(open)
		case isNested:
			s.Spelling.Order = ByMarks
		case p.classes.has(dotted) && p.ruledOut&DMY == 0:
			s.Spelling.Order = DMY
			notices = []string{fmt.Sprintf("column %q has dates with dots, which are read with the day first; %s overrides this", col.Name, syntax.Option("date_format", ""))}
		}
	}
	if open != "" && col.Profile.classes.has(shortYear) {
		notices = append(notices, dateorder.ShortYearNotice(fmt.Sprintf("column %q", col.Name)))
	}
	return notices
}

// Doubts are the notices for the casts that decide what a file leaves open about a column of text. Each may be "".
type Doubts struct {
	Number string // for a cast to a number
	Zone   string // for a cast to a timestamp
}

// Doubts returns those of a column that is text.
func (col *Column) Doubts(syntax Syntax) (d Doubts) {
	if col.Profile == nil { // No text file has the column.
		return d
	}
	for _, s := range col.shares {
		if m := s.Spelling.Marks; (m.Ambiguous || m.Comma) && s.Profile.classes.has(pointOrGroup) && !s.Profile.classes.has(point) {
			d.Number = fmt.Sprintf("the cast of column %q takes a point as the decimal mark, although it may separate thousands in %s; %s",
				col.Name, s.Profile.doubtful, marksHint(&Conventions{Syntax: syntax}))
		}
	}
	if k := col.Profile.classes; k.has(zoned) && k.has(unzoned) {
		d.Zone = fmt.Sprintf("only some timestamps in column %q have an offset; a cast to TIMESTAMP ignores it, and one to TIMESTAMPTZ "+
			"reads the others in the session's time zone, which SET TimeZone decides", col.Name)
	}
	return d
}

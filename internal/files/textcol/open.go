package textcol

import (
	"fmt"

	"skein/internal/exec/scalar/dateorder"
)

// OrderHint names the option that chooses the order of day and month.
func OrderHint(s Syntax) string { return orderHint(&Conventions{Syntax: s}) }

// CloseDates gives an order to the shares of a declared column of dates that Decide has left open, and returns notices.
// With dateorder.Auto only dates with dots get one, and with "" none. c has the options of the user.
func (col *Column) CloseDates(open dateorder.Order, c *Conventions, syntax Syntax) (notices []string) {
	if !dateorder.IsDated(col.Type) || col.Spelling.Pattern != "" {
		return nil
	}
	for _, s := range col.shares {
		p := &s.Profile
		switch {
		case c.DateOrder != 0 || s.Spelling.Order != 0 || !p.classes.has(orderNeeded):
		case open != dateorder.Auto:
			s.Spelling.Order = OrderOf(open)
		case p.classes.has(dotted) && p.ruledOut&DMY == 0:
			s.Spelling.Order = DMY
			notices = []string{fmt.Sprintf("column %q has dates with dots, which are read with the day first; %s overrides this", col.Name, syntax.Option("date_format", ""))}
		}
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

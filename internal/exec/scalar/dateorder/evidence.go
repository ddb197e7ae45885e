package dateorder

import "fmt"

// Evidence is a set of facts about dates. That of a column is the union of those of its values, and 0 if no value has
// an order. Workers send its bits.
type Evidence int32

const (
	notDMY Evidence = 1 << iota // a date does not exist in that order
	notMDY
	notYMD
	dotted      // a date has dots
	slashed     // a date has other separators
	openDotted  // a date with dots is another day in another order
	openSlashed // likewise, with other separators
	shortYear
	notAuto // a date does not exist in the order that Auto gives it

	noOrder = notDMY | notMDY | notYMD
)

// EvidenceOf returns what a text shows. A date that exists in no order, such as 00/00/0000, shows nothing.
func EvidenceOf(text []byte) Evidence {
	d, ok := scan(text)
	if !ok {
		return 0
	}
	return d.evidence()
}

// misfits returns the orders in which a date does not exist, and reports whether it is another day in each of two others.
func (d *date) misfits() (e Evidence, differs bool) {
	first, second, year := d.numbers[0].value, d.numbers[1].value, d.numbers[2]
	isInEachMonth := min(first, second) >= 1 && max(first, second) <= 28
	if isInEachMonth && year.end-year.start == 4 && year.value > 0 { // Most dates need no calendar.
		e = notYMD
		if first > 12 {
			e |= notMDY
		}
		if second > 12 {
			e |= notDMY
		}
		return e, e == notYMD && first != second
	}
	var last [3]int64
	for i, o := range [...]Order{DMY, MDY, YMD} {
		parts, exists := d.in(o)
		if !exists {
			e |= notDMY << i
			continue
		}
		differs = differs || last != [3]int64{} && parts != last
		last = parts
	}
	return e, differs
}

func (d *date) evidence() Evidence {
	e, differs := d.misfits()
	if e == noOrder {
		return 0
	}
	if d.numbers[2].isShort() {
		e |= shortYear
	}
	marks, open, notUsual := slashed, openSlashed, notMDY
	if d.dotted {
		marks, open, notUsual = dotted, openDotted, notDMY
	}
	if e.has(notUsual) {
		e |= notAuto
	}
	if differs {
		e |= open
	}
	return e | marks
}

// Showing returns the evidence of a column that is known to have an order.
func Showing(o Order) Evidence {
	switch o {
	case DMY:
		return notMDY | notYMD
	case MDY:
		return notDMY | notYMD
	}
	return 0
}

func (e Evidence) has(facts Evidence) bool { return e&facts != 0 }

// Order returns the order in which to read all the dates. It is Auto if that reads them in an order that fits.
// A leading year of two digits is never inferred, because a mistyped day looks the same.
func (e Evidence) Order() Order {
	switch {
	case e.has(notDMY) && e.has(slashed) && !e.has(notAuto): // 04/25/2024 says nothing about dates with dots.
		return Auto
	case e.has(notDMY) && e.has(notMDY):
		return Unclear
	case e.has(notDMY) && e.has(dotted):
		return MDY
	case !e.has(notMDY) || !e.has(slashed):
		return Auto
	case e.has(notYMD):
		return DMY
	}
	return Unclear
}

// IsOpen reports whether dates without dots get the month first although nothing shows that order.
func (e Evidence) IsOpen() bool { return e.has(openSlashed) && e.Order() == Auto && !e.has(notDMY) }

// ConfirmsAuto reports whether some date exists only in the order that Auto gives it, and none contradicts that.
func (e Evidence) ConfirmsAuto() bool {
	return e.has(notDMY|notMDY) && !e.has(notAuto) && e.Order() == Auto && !e.IsOpen()
}

// speaksForItself reports whether some dates show that Auto reads them right, and need no notice.
func (e Evidence) speaksForItself() bool {
	mixesMarks := e.has(dotted) && e.has(slashed)
	return e.ConfirmsAuto() && !mixesMarks && !e.has(shortYear)
}

// NeedsColumn reports whether the other values of a column matter for a date. They do not if it is valid with the month
// first, and no order makes it another day.
func (e Evidence) NeedsColumn() bool { return e.has(notMDY | openDotted | openSlashed | shortYear) }

// IsMixed reports whether each order is ruled out by some date.
func (e Evidence) IsMixed() bool { return e&noOrder == noOrder }

// Hint returns what a value says about the other columns of its file. A short year says nothing, because versions look
// like such dates.
func (e Evidence) Hint() Evidence {
	if e.has(shortYear) {
		return 0
	}
	return e & noOrder
}

// With adds the hints of a file's other columns, unless they contradict each other.
func (e Evidence) With(hints Evidence) Evidence {
	if hints.has(notDMY) == hints.has(notMDY) {
		return e
	}
	return e | hints
}

// Alone returns the order for values that may be only a part of their column, such as parameters. Other parts have been
// read by Auto, so a date such as 25/04/2024 must fail. A date such as 04.25.2024 does not, because release 0.6 reads it.
func (e Evidence) Alone() Order {
	if e.Order() == MDY {
		return MDY
	}
	return Auto
}

// Differ reports whether two orders read one of the dates as different days.
func (e Evidence) Differ(a, b Order) bool {
	return e.has(openDotted) && a.of(true) != b.of(true) || e.has(openSlashed) && a.of(false) != b.of(false)
}

// Notices returns what is guessed when the dates are read in an order. subject names them, as in `column "day"`.
func (e Evidence) Notices(subject string, used Order) []string {
	return e.NoticesWith(subject, used, decides)
}

// NoticesWith is Notices with the advice of another option than the Setting.
func (e Evidence) NoticesWith(subject string, used Order, advice string) (notices []string) {
	say := func(text string) { notices = append(notices, fmt.Sprintf("%s %s; %s", subject, text, advice)) }
	switch isAuto := used == Auto; {
	case used == Unclear:
		say("has dates that show no single order of day and month, so none of them is converted")
		return notices
	case e.Order() == Unclear:
		say("has dates that show no single order of day and month, so the day is first only in those with dots")
	case isAuto && e.IsOpen(), used == MDY && e.has(openDotted|openSlashed) && !e.has(notDMY):
		say("is ambiguous as a date, and is read with the month first")
	case isAuto && e.has(notDMY) && e.has(openDotted):
		say("is read with the day first in dates with dots, and with the month first in others")
	case used == MDY && e.has(dotted):
		say("is read with the month first despite its dots, because a date has that order")
	case used == DMY && e.has(slashed):
		say("is read with the day first, because a date has that order")
	}
	if e.has(shortYear) {
		notices = append(notices, ShortYearNotice(subject))
	}
	return notices
}

// FilesNotices is Notices for the dates of several files, of which only some may show the order.
func (e Evidence) FilesNotices(subject string, used Order) []string {
	notices := e.Notices(subject, used)
	if notices == nil && e.has(openSlashed) && used.of(false) == MDY {
		notices = []string{subject + " is read with the month first in all files, because a date in one has that order; " + decides}
	}
	return notices
}

// UnsurveyedNotice returns the notice about a cast that has the order Auto because its values are not known in advance.
func UnsurveyedNotice(subject string) string {
	return "a cast reads " + subject + " without knowing all values in advance, so 03/04/2024 is read with the month first, " +
		"and 03.04.2024 with the day first; " + decides
}

// ShortYearNotice returns the notice about a year of two digits.
func ShortYearNotice(subject string) string {
	return subject + " has a two-digit year, which is read as one from 1970 to 2069; write four digits for another century"
}

// HasDots reports whether some date has dots.
func (e Evidence) HasDots() bool { return e.has(dotted) }

// RulesOutMonthFirst reports whether some date does not exist with the month first.
func (e Evidence) RulesOutMonthFirst() bool { return e.has(notMDY) }

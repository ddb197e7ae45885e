package xlsx

import (
	"regexp"
	"strings"
)

// meaning is the kind of value that a number format implies.
type meaning uint8

const (
	plainNumber meaning = iota
	day
	dayAndTime
	dayAndTimeUTC // the format has the word UTC
	timeOfDay
	elapsed
)

// style is what matters of a cell's formatting.
type style struct {
	meaning meaning
	digits  uint8 // to which the format pads an integer with zeros, or 0
	bold    bool
}

// maxStyles bounds the formats, the fonts and the styles of a workbook. Excel allows 65,490.
const maxStyles = 1 << 20

// readStyles consumes the root of the styles part.
func readStyles(x *lexer) (styles []style) {
	type reference struct{ format, font int }
	var references []reference
	var bold []bool
	custom := map[int]style{}
	number := func(name string) int {
		if len(references)+len(bold)+len(custom) > maxStyles {
			x.exceed("more than %d styles", maxStyles)
		}
		n, ok := parseCount([]byte("0" + x.attr(name)))
		if !ok {
			x.fail("a style has the %s %.20q", name, x.attr(name))
		}
		return n
	}
	for x.child() {
		switch string(x.name) {
		case "numFmts":
			x.each("numFmt", func() {
				custom[number("numFmtId")] = styleOf(x.attr("formatCode"))
				x.skip()
			})
		case "fonts":
			x.each("font", func() {
				on := false
				x.each("b", func() {
					on = x.attr("val") == "" || isTrue(x.attr("val"))
					x.skip()
				})
				if len(bold) < maxStyles/2 {
					bold = append(bold, on)
				}
			})
		case "cellXfs":
			x.each("xf", func() {
				references = append(references, reference{number("numFmtId"), number("fontId")})
				x.skip()
			})
		default:
			x.skip()
		}
	}
	for _, r := range references {
		s, known := custom[r.format]
		if !known {
			s.meaning = builtIn(r.format)
		}
		s.bold = r.font < len(bold) && bold[r.font]
		styles = append(styles, s)
	}
	return styles
}

// builtIn returns the meaning of a format that workbooks only name by its number. Those from 27
// to 36 and from 50 to 58 are East Asian, and those from 71 are Thai. Some of the East Asian
// ones show a day in one language and a time in another, so the value decides.
func builtIn(id int) meaning {
	switch {
	case id >= 18 && id <= 21, id == 32, id == 33, id == 45, id == 47, id == 75, id == 76, id == 78, id == 80:
		return timeOfDay
	case id == 22, id == 77:
		return dayAndTime
	case id == 46, id == 79:
		return elapsed
	case id >= 14 && id <= 17, id >= 27 && id <= 36, id >= 50 && id <= 58, id >= 71 && id <= 74, id == 81:
		return day
	}
	return plainNumber
}

var (
	// decoration matches the parts of a format code that show no part of the value. The first
	// group is an elapsed time.
	decoration = regexp.MustCompile(`\[(h+|m+|s+)\]|"[^"]*"|\[[^\]]*\]|[\\_*].|general|standaard|standard|estándar|am/pm|a/p`)
	// subsecond matches the only digits that the format of a time has.
	subsecond = regexp.MustCompile(`s[.,]0+`)
)

// styleOf interprets a format code.
func styleOf(code string) (s style) {
	code = strings.ToLower(code)
	isElapsed := false
	bare := decoration.ReplaceAllStringFunc(code, func(part string) string {
		if decoration.FindStringSubmatch(part)[1] == "" {
			return ""
		}
		isElapsed = true
		return part[1:2]
	})
	bare, _, _ = strings.Cut(subsecond.ReplaceAllString(bare, "s"), ";") // for positive numbers
	// Some programs store the letters of their language, such as JJJJ for the year.
	hasDay, hasTime := strings.ContainsAny(bare, "ydjдг"), strings.ContainsAny(bare, "hsч")
	switch zeros := strings.Count(bare, "0"); {
	case strings.ContainsAny(bare, "0#?@") && !strings.Contains(bare, "yy"):
		if zeros > 1 && zeros <= 40 && strings.Trim(bare, "0-() ") == "" {
			s.digits = uint8(zeros)
		}
	case isElapsed:
		s.meaning = elapsed
	case hasDay && hasTime && strings.Contains(code, "utc"):
		s.meaning = dayAndTimeUTC
	case hasDay && hasTime:
		s.meaning = dayAndTime
	case hasTime:
		s.meaning = timeOfDay
	case hasDay, strings.Contains(bare, "m"), strings.Contains(bare, "aaa"):
		s.meaning = day
	}
	return s
}

// style returns the style with an index, as an attribute spells it.
func (b *Book) style(x *lexer, index []byte) style {
	n, ok := parseCount(index)
	if ok && n < len(b.styles) {
		return b.styles[n]
	}
	if len(index) > 0 && (!ok || n > 0) { // the cell may be a date
		x.fail("a cell has the style %.20q, which the workbook lacks", index)
	}
	if len(b.styles) > 0 {
		return b.styles[0]
	}
	return style{}
}

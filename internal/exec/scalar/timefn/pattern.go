package timefn

import (
	"strings"
	"unicode/utf8"

	"skein/internal/exec/calendar"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

// maxPattern bounds the length of a pattern in bytes.
const maxPattern = 64 << 10

// item is what a piece of a pattern stands for.
type item uint8

const (
	itemText item = iota
	itemSeparator
	itemExact // FX
	itemMonthName
	itemDayName
	itemRomanMonth
	itemMeridiem
	itemEra
	itemZone
	itemZoneName
	itemOffset
	itemZoneHour

	// The items from here on are numbers.
	itemZoneMinute
	itemHour
	itemHour12
	itemMinute
	itemSecond
	itemSecondOfDay
	itemMillisecond
	itemFraction
	itemYear
	itemCommaYear
	itemCentury
	itemQuarter
	itemMonth
	itemDay
	itemDayOfYear
	itemWeekday // Sunday is 1
	itemWeekOfMonth
	itemWeekOfYear
	itemJulian
	itemISOYear
	itemISOWeek
	itemISOWeekday
	itemISODayOfYear
	itemWeekday0   // Sunday is 0
	itemSundayWeek // weeks since the first Sunday
	itemMondayWeek
	itemCount
)

// patternNode is a piece of a pattern: a character, or a field with its modifiers.
type patternNode struct {
	item    item
	width   int    // digits of a number, or letters of a name
	text    string // as written
	fill    bool   // no padding
	ordinal string // the suffix "TH" or "th"
}

func (n *patternNode) isNumber() bool { return n.item >= itemZoneMinute }

// patternKeywords has the fields of to_char by their exact spellings.
var patternKeywords = func() map[string]patternNode {
	all := make(map[string]patternNode)
	for _, k := range []struct {
		names string
		item  item
		width int
	}{
		{"FX", itemExact, 0}, {"MONTH Month", itemMonthName, 9}, {"MON Mon", itemMonthName, 3},
		{"DAY Day", itemDayName, 9}, {"DY Dy", itemDayName, 3}, {"RM", itemRomanMonth, 4},
		{"AM PM", itemMeridiem, 2}, {"A.M. P.M.", itemMeridiem, 4}, {"AD BC", itemEra, 2}, {"A.D. B.C.", itemEra, 4},
		{"TZ", itemZone, 0}, {"OF", itemOffset, 0}, {"TZH", itemZoneHour, 2}, {"TZM", itemZoneMinute, 2},
		{"HH24", itemHour, 2}, {"HH HH12", itemHour12, 2}, {"MI", itemMinute, 2}, {"SS", itemSecond, 2},
		{"SSSS", itemSecondOfDay, 4}, {"SSSSS", itemSecondOfDay, 5}, {"MS", itemMillisecond, 3},
		{"FF1", itemFraction, 1}, {"FF2", itemFraction, 2}, {"FF3", itemFraction, 3},
		{"FF4", itemFraction, 4}, {"FF5", itemFraction, 5}, {"FF6 US", itemFraction, 6},
		{"YYYY", itemYear, 4}, {"YYY", itemYear, 3}, {"YY", itemYear, 2}, {"Y", itemYear, 1}, {"Y,YYY", itemCommaYear, 4},
		{"CC", itemCentury, 2}, {"Q", itemQuarter, 1}, {"MM", itemMonth, 2}, {"DD", itemDay, 2}, {"DDD", itemDayOfYear, 3},
		{"D", itemWeekday, 1}, {"W", itemWeekOfMonth, 1}, {"WW", itemWeekOfYear, 2}, {"J", itemJulian, 1},
		{"IYYY", itemISOYear, 4}, {"IYY", itemISOYear, 3}, {"IY", itemISOYear, 2}, {"I", itemISOYear, 1},
		{"IW", itemISOWeek, 2}, {"ID", itemISOWeekday, 1}, {"IDDD", itemISODayOfYear, 3},
	} {
		for name := range strings.FieldsSeq(k.names + " " + strings.ToLower(k.names)) {
			all[name] = patternNode{item: k.item, width: k.width, text: name}
		}
	}
	return all
}()

func checkPatternLength(text string) error {
	if len(text) > maxPattern {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the date pattern has %d bytes, the limit is %d", len(text), maxPattern)
	}
	return nil
}

// isSeparator reports whether c is ASCII white space or punctuation.
func isSeparator(c byte) bool {
	return casts.IsSpace(c) || c > ' ' && c < 0x7f && !casts.IsLetter(c) && !casts.IsDigit(c)
}

// compilePattern splits a pattern of to_char, to_date or to_timestamp.
func compilePattern(text string) ([]patternNode, error) {
	if err := checkPatternLength(text); err != nil {
		return nil, err
	}
	take := func(options ...string) string {
		for _, o := range options {
			if rest, ok := strings.CutPrefix(text, o); ok {
				text = rest
				return o
			}
		}
		return ""
	}
	var nodes []patternNode
	for quoted := false; text != ""; {
		if !quoted {
			prefix := take("FM", "fm", "TM", "tm")
			if n, ok := keywordAt(text); ok {
				text = text[len(n.text):]
				n.fill = strings.EqualFold(prefix, "FM") || prefix != "" && (n.item == itemMonthName || n.item == itemDayName)
				if suffix := take("TH", "th", "SP"); suffix != "SP" {
					n.ordinal = suffix
				}
				nodes = append(nodes, n)
				continue
			}
		}
		if text == "" || take(`"`) != "" {
			quoted = !quoted
			continue
		}
		if len(text) > 1 && text[0] == '\\' && (quoted || text[1] == '"') {
			text = text[1:]
		}
		_, size := utf8.DecodeRuneInString(text)
		n := patternNode{text: text[:size]}
		if !quoted && isSeparator(text[0]) {
			n.item = itemSeparator
		}
		nodes, text = append(nodes, n), text[size:]
	}
	return nodes, nil
}

// keywordAt returns the longest field at the start of text.
func keywordAt(text string) (patternNode, bool) {
	for size := min(len(text), len("MONTH")); size > 0; size-- {
		if n, ok := patternKeywords[text[:size]]; ok {
			return n, true
		}
	}
	return patternNode{}, false
}

var (
	romanMonths = strings.Fields("I II III IV V VI VII VIII IX X XI XII")
	meridiems   = []string{"AM", "PM", "A.M.", "P.M."}
	eras        = []string{"AD", "BC", "A.D.", "B.C."}
)

// names returns the words of a field that is a name. They are cut to the field's width.
func (n *patternNode) names() []string {
	switch n.item {
	case itemMonthName:
		return calendar.MonthNames
	case itemDayName:
		return calendar.DayNames
	case itemRomanMonth:
		return romanMonths
	case itemMeridiem:
		return meridiems[n.width-2 : n.width]
	}
	return eras[n.width-2 : n.width]
}

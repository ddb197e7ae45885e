// Package durationtext checks the text of a duration after which data is deleted.
package durationtext

import (
	"fmt"
	"regexp"
	"strings"
)

var (
	field      = regexp.MustCompile(`([\d.]+)\s*([A-Za-z]*)`)
	belowYears = regexp.MustCompile(`(?i)^(mon|w|d$|day|h)`)
	aboveHours = regexp.MustCompile(`(?i)^(y|w|d)`)
	seconds    = regexp.MustCompile(`(?i)^s`)
)

// CheckUnits refuses an m that may stand for months, as in 1M or 1y6m, because an interval takes it for minutes.
// Its error continues a sentence about the value.
func CheckUnits(text string) error {
	if strings.HasPrefix(strings.ToUpper(strings.TrimSpace(text)), "P") { // ISO 8601 tells the two apart by position.
		return nil
	}
	fields := field.FindAllStringSubmatch(text, -1)
	hasUnit := func(i int, unit *regexp.Regexp) bool {
		return i >= 0 && i < len(fields) && unit.MatchString(fields[i][2])
	}
	for i, f := range fields {
		number, unit := f[1], f[2]
		likeMonths := unit == "M" || unit == "m" && (hasUnit(i-1, aboveHours) || hasUnit(i+1, aboveHours))
		likeMinutes := hasUnit(i-1, belowYears) || hasUnit(i+1, seconds)
		if likeMonths && !likeMinutes && strings.Trim(number, "0.") != "" {
			return fmt.Errorf("%s is ambiguous; write '%[2]s months' or '%[2]s minutes'", f[0], number)
		}
	}
	return nil
}

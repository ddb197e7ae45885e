package backup

import (
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/cmd/skein/internal/archive"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// ParseMoment reads the value of --to: latest, a timestamp with a zone, or a negative interval from now.
// It uses the server's parsers, so that a text means what it means in AS OF SYSTEM TIME.
func ParseMoment(text string, now time.Time) (int64, error) {
	const perSecond = 1_000_000
	text = strings.Trim(text, " \t\r\n'\"")
	if strings.EqualFold(text, "latest") {
		return archive.Latest, nil
	}
	utc, other := casts.FixedZone(0), casts.FixedZone(3600)
	moment, err := casts.ParseZoned([]byte(text), perSecond, &utc)
	if err == nil && !strings.HasPrefix(text, "-") && coltype.InfinitySign(catalog.TimestampTZ, moment) == 0 {
		if elsewhere, _ := casts.ParseZoned([]byte(text), perSecond, &other); elsewhere != moment {
			clock := time.UnixMicro(moment).UTC().Format("2006-01-02 15:04:05.999999")
			return 0, sqlstate.New(sqlstate.InvalidDatetime, "--to %q has no time zone", text).
				WithHint("Add one, as in '%[1]s UTC', '%[1]s-05' or '%[1]s Europe/Paris'.", clock)
		}
		return max(moment, 1), nil
	}
	interval, err := casts.ParseInterval([]byte(text), casts.Units["second"], false)
	if err == nil && negatesOnlyAPart(text, interval) {
		return 0, sqlstate.New(sqlstate.InvalidDatetime, "--to %q is ambiguous, because SQL applies the sign only to the first number", text).
			WithHint("Write '%s ago'.", text[1:])
	} else if err == nil {
		moment, err = utc.Shift(now.UnixMicro(), interval, 1, perSecond)
	}
	if err != nil || moment >= now.UnixMicro() {
		return 0, sqlstate.New(sqlstate.InvalidDatetime, "--to %.100q is neither a timestamp nor a negative interval", text).
			WithHint("Write a time such as '2026-01-01 10:00:00+00', an interval such as '-10m', or latest.")
	}
	return max(moment, 1), nil
}

// negatesOnlyAPart finds texts such as -1h30m, which is 30 minutes ago in SQL, and 90 in the syntax of the other flags.
func negatesOnlyAPart(text string, interval arrow.MonthDayNanoInterval) bool {
	rest, signed := strings.CutPrefix(text, "-")
	whole, err := casts.ParseInterval([]byte(rest+" ago"), casts.Units["second"], false)
	return signed && !strings.ContainsAny(rest, "+-") && err == nil && whole != interval
}

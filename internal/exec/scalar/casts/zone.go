package casts

import (
	"cmp"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // for hosts that have no time zone database

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/i128"
	"skein/internal/base/lru"
	"skein/internal/base/timetz"
	"skein/internal/exec/calendar"
	"skein/sqlstate"
)

// MaxZoneOffset is the largest offset from UTC in seconds, as PostgreSQL has it.
const MaxZoneOffset = timetz.MaxOffset

// posixZone is a zone given by its offset west of Greenwich, with or without a
// name before it: UTC+3, <+02>-02, -05:30.
var posixZone = regexp.MustCompile(`^(<[+\-:A-Za-z0-9]+>|[A-Za-z]{3,})?([+-]?)(\d{1,2})(?::(\d{2}))?(?::(\d{2}))?$`)

// Zone converts between UTC and local time. It caches the period between two transitions that it used last, so each
// kernel needs its own.
type Zone struct {
	Location *time.Location
	lo, hi   int64 // the period, in Unix seconds, in which offset applies
	offset   int64
}

func undefinedZone(name string) error {
	return sqlstate.New(sqlstate.InvalidParameter, "time zone %q not recognized", name).
		WithHint("Use a name such as Europe/Berlin or an offset such as UTC-2, which is east of Greenwich.")
}

// CheckZone returns a time zone's name as it is spelled in the time zone
// database; offsets are returned as they are. An unknown one is 22023.
func CheckZone(name string) (string, error) {
	location, err := loadZone(name)
	if err != nil {
		return "", err
	}
	return location.String(), nil
}

// ZoneOfOffset returns the name of the zone with a fixed offset, in seconds east of UTC.
func ZoneOfOffset(seconds int64) string {
	if seconds == 0 {
		return "UTC"
	}
	return "<" + string(AppendOffset(nil, seconds)) + ">" + string(AppendOffset(nil, -seconds))
}

// FixedZone returns an unnamed zone with a fixed offset, in seconds east of UTC.
func FixedZone(seconds int64) Zone {
	return Zone{Location: time.UTC, lo: math.MinInt64, hi: math.MaxInt64, offset: seconds}
}

// ZoneLabel removes the offset from the name of a POSIX zone such as UTC+3 or <+02>-02.
func ZoneLabel(name string) string {
	if end := strings.IndexByte(name, '>'); end > 0 {
		return name[1:end]
	}
	return cmp.Or(strings.TrimRight(name, "+-:0123456789"), name)
}

// loadZone finds a time zone by name, in any case, by abbreviation or by offset.
func loadZone(name string) (*time.Location, error) {
	const maxName = 255 // as in PostgreSQL
	if name = strings.TrimSpace(name); len(name) > maxName {
		return nil, undefinedZone(name)
	}
	switch upper := strings.ToUpper(name); upper {
	case "UTC", "Z", "ZULU":
		return time.UTC, nil
	case "", "LOCAL": // package time gives these names special meanings
		return nil, undefinedZone(name)
	}
	if m := posixZone.FindStringSubmatch(name); m != nil && (m[1] != "" || m[2] != "") {
		return offsetZone(name, m)
	}
	for _, spelling := range []string{name, titleZone(name), strings.ToUpper(name)} {
		if location, err := time.LoadLocation(spelling); err == nil {
			return location, nil
		}
	}
	if history := changingAbbreviations[strings.ToLower(name)]; history != nil {
		return history()
	}
	if seconds, ok := zoneAbbreviations[strings.ToLower(name)]; ok {
		return time.FixedZone(strings.ToUpper(name), int(seconds)), nil
	}
	return nil, undefinedZone(name)
}

// titleZone spells a name as most zones are: America/New_York.
func titleZone(name string) string {
	b := []byte(strings.ToLower(name))
	for i, c := range b {
		if c >= 'a' && c <= 'z' && (i == 0 || strings.IndexByte("/_-", b[i-1]) >= 0) {
			b[i] = c - 'a' + 'A'
		}
	}
	return string(b)
}

// offsetZone is the zone of a match of posixZone.
func offsetZone(name string, m []string) (*time.Location, error) {
	west := int64(0)
	for i, size := range []int64{3600, 60, 1} {
		if part := m[3+i]; part != "" {
			n, err := strconv.Atoi(part)
			if err != nil || (i > 0 && n > 59) {
				return nil, undefinedZone(name)
			}
			west += int64(n) * size
		}
	}
	if west >= MaxZoneOffset {
		return nil, undefinedZone(name)
	}
	if m[2] == "-" {
		west = -west
	}
	return time.FixedZone(name, int(-west)), nil
}

// loadedZones spares each compiled call the reading of its zone's file. It counts the bytes of the names.
var loadedZones = lru.New[string, *time.Location](256, 16<<10)

func NewZone(name string) (_ *Zone, err error) {
	location, ok := loadedZones.Get(name)
	if !ok {
		name = strings.Clone(name) // It may be part of a long text.
		if location, err = loadZone(name); err != nil {
			return nil, err
		}
		loadedZones.Put(name, location, int64(len(name)))
	}
	return &Zone{Location: location}, nil
}

// Ahead returns the zone's offset at a Unix time, in seconds east of UTC.
func (z *Zone) Ahead(sec int64) int64 {
	if sec >= z.lo && sec < z.hi {
		return z.offset
	}
	t := time.Unix(sec, 0).In(z.Location)
	_, offset := t.Zone()
	start, end := t.ZoneBounds()
	z.lo, z.hi, z.offset = math.MinInt64, math.MaxInt64, int64(offset)
	if !start.IsZero() {
		z.lo = start.Unix()
	}
	if !end.IsZero() {
		z.hi = end.Unix()
	}
	return z.offset
}

// IsFixed reports whether the zone has the same offset at all times.
func (z *Zone) IsFixed() bool {
	z.Ahead(0)
	return z.lo == math.MinInt64 && z.hi == math.MaxInt64
}

// AheadAt returns the zone's offset at a local time, given in seconds since 1970. As in PostgreSQL, an ambiguous time
// means the later instant, and a skipped time gets the offset from before the transition.
func (z *Zone) AheadAt(local int64) int64 {
	const day = 86400
	if u := local - z.offset; u-day >= z.lo && u+day < z.hi {
		return z.offset
	}
	before, after := z.Ahead(local-day), z.Ahead(local+day)
	if before == after {
		return before
	}
	if z.Ahead(local-after) == after {
		return after
	}
	return before
}

// Local converts a UTC timestamp to local time, at the same resolution.
func (z *Zone) Local(t, perSecond int64) (int64, error) {
	if calendar.IsInfinite(t, perSecond) {
		return t, nil
	}
	return moved(t, z.Ahead(calendar.FloorDiv(t, perSecond)), perSecond)
}

// Utc converts a local time to a UTC timestamp.
func (z *Zone) Utc(local, perSecond int64) (int64, error) {
	if calendar.IsInfinite(local, perSecond) {
		return local, nil
	}
	return moved(local, -z.AheadAt(calendar.FloorDiv(local, perSecond)), perSecond)
}

func moved(t, seconds, perSecond int64) (int64, error) {
	return calendar.ToTimestamp(i128.From64(t).Add(i128.Mul64(seconds, perSecond)), perSecond)
}

// AppendOffset prints an offset from UTC as +hh[:mm[:ss]].
func AppendOffset(dst []byte, seconds int64) []byte {
	sign := byte('+')
	if seconds < 0 {
		sign, seconds = '-', -seconds
	}
	dst = AppendPadded(append(dst, sign), seconds/3600, 2)
	if seconds%3600 != 0 {
		dst = AppendPadded(append(dst, ':'), seconds/60%60, 2)
	}
	if seconds%60 != 0 {
		dst = AppendPadded(append(dst, ':'), seconds%60, 2)
	}
	return dst
}

func (z *Zone) Shift(t int64, iv arrow.MonthDayNanoInterval, sign, per int64) (int64, error) {
	if calendar.IntervalSign(iv) != 0 {
		return calendar.AddInterval(t, iv, sign, per)
	}
	for _, step := range []arrow.MonthDayNanoInterval{{Months: iv.Months}, {Days: iv.Days}} {
		if step.Months == 0 && step.Days == 0 {
			continue
		}
		local, err := z.Local(t, per)
		if err == nil {
			local, err = calendar.AddInterval(local, step, sign, per)
		}
		if err == nil {
			t, err = z.Utc(local, per)
		}
		if err != nil {
			return 0, err
		}
	}
	return calendar.AddInterval(t, arrow.MonthDayNanoInterval{Nanoseconds: iv.Nanoseconds}, sign, per)
}

func (z *Zone) Cut(t, per int64, trunc func(int64) (int64, error), days bool) (int64, error) {
	if calendar.IsInfinite(t, per) {
		return t, nil
	}
	ahead := z.Ahead(calendar.FloorDiv(t, per))
	local, err := moved(t, ahead, per)
	if err == nil {
		local, err = trunc(local)
	}
	switch {
	case err != nil:
		return 0, err
	case days:
		return z.Utc(local, per)
	}
	return moved(local, -ahead, per)
}

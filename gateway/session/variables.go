package session

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"skein/catalog"
	"skein/exec"
	"skein/internal/semantics"
	"skein/sql"
	"skein/sqlstate"
)

// Bounds of values.
const (
	maxApplication = 256 // bytes
	maxSearchPath  = 64  // schemas
	minQueryMemory = 1 << 20
	minWorkMem     = 64 << 10 // PostgreSQL's bound. Values between the two count as minQueryMemory.
)

// variable declares a setting for SET and SHOW.
type variable struct {
	name string
	doc  string
	list bool // it takes several values
	// set validates and stores values. It is nil for a read-only setting.
	set  func(*Settings, []string) error
	copy func(to, from *Settings)
	show func(*Settings) string
	// limit is not nil for a setting that only ALTER ROLE changes.
	limit *limitKind
	// kind and unit are vartype and unit in pg_settings.
	kind, unit string
	units      []unit
	custom     bool // an application has chosen the name
}

// aliases are other names of settings, in lower case. The map is never written to.
var aliases = map[string]string{"time zone": "timezone", "work_mem": "skein.query_memory"}

// variables are the settings that every client's SHOW ALL lists, by name. The list is never written to.
var variables = []variable{
	{
		name: "application_name", doc: "name of the client's program",
		set: func(s *Settings, v []string) error {
			if len(v[0]) > maxApplication || !utf8.ValidString(v[0]) {
				return invalidValue("application_name", v[0]).WithHint("Use at most %d bytes of UTF-8.", maxApplication)
			}
			s.Application = v[0]
			return nil
		},
		copy: func(to, from *Settings) { to.Application = from.Application },
		show: func(s *Settings) string { return s.Application },
	},
	clientEncoding,
	cpuWeight,
	defaultIsolation,
	flag("default_transaction_read_only", "whether new transactions are read-only", func(s *Settings) *bool { return &s.DefaultReadOnly }),
	disabledRules,
	duration("idle_in_transaction_session_timeout", "transactions that are idle for longer are aborted, 0 for never",
		func(s *Settings) *time.Duration { return &s.IdleInTransaction }),
	duration("lock_timeout", "statements that wait longer for a lock are ended, 0 for never", func(s *Settings) *time.Duration { return &s.LockTimeout }),
	maxQueries, maxIdle, maxFetch, maxMemory, maxScan, maxSpill, maxTimeout, maxTotalMemory,
	overriding(semantics.NumericRules, variable{
		name: catalog.NumericRulesSetting, doc: "whether averages, sums, quotients, extract and plain numeric follow skein or postgresql",
		set:  setNumericRules,
		copy: func(to, from *Settings) { to.NumericRules = from.NumericRules },
		show: func(s *Settings) string { return s.NumericRules },
	}),
	{
		name: "role", doc: "role whose privileges apply, none for those of the user who has logged in",
		set: func(s *Settings, v []string) error {
			if len(v[0]) > maxApplication {
				return invalidValue("role", v[0])
			}
			s.Role = v[0]
			if s.Role == "none" {
				s.Role = ""
			}
			return nil
		},
		copy: func(to, from *Settings) { to.Role = from.Role },
		show: func(s *Settings) string { return cmp.Or(s.Role, "none") },
	},
	{
		name: "search_path", doc: "schemas where names without one are looked for", list: true,
		set:  setSearchPath,
		copy: func(to, from *Settings) { to.SearchPath = from.SearchPath },
		show: func(s *Settings) string {
			names := make([]string, len(s.SearchPath))
			for i, n := range s.SearchPath {
				names[i] = catalog.QuoteIdent(n)
			}
			return strings.Join(names, ", ")
		},
	},
	readOnly("server_encoding", "encoding of texts in the store", func(*Settings) string { return "UTF8" }),
	readOnly("server_version", "version of the gateway", func(s *Settings) string {
		if s.PostgreSQL {
			return sql.PostgresVersionFor(true)
		}
		return s.ServerVersion
	}),
	flag("skein.arrow_types", "whether columns are returned in the Arrow types that they were ingested as", func(s *Settings) *bool { return &s.ArrowTypes }),
	columnNames,
	dialect,
	flag("skein.direct_endpoints", "whether results may come from the workers themselves", func(s *Settings) *bool { return &s.Direct }),
	flag("skein.division_notice", "whether an integer division that PostgreSQL computes with a fraction gives a notice", func(s *Settings) *bool { return &s.DivisionNotice }),
	integerDivision,
	flag("skein.narrow_offsets", "whether columns that were ingested as large strings or binaries are returned as plain ones", func(s *Settings) *bool { return &s.NarrowOffsets }),
	profile,
	{
		name: "skein.query_memory", doc: "memory that the operators of one query may hold on each node, 0 for what the nodes allow",
		kind: "integer", unit: "kB", units: memoryUnits,
		set:  setQueryMemory,
		copy: func(to, from *Settings) { to.QueryMemory = from.QueryMemory },
		show: func(s *Settings) string { return spellUnits(s.QueryMemory, memoryUnits) },
	},
	noWrites,
	fixed("standard_conforming_strings", "whether backslashes in '...' are literal", "on"),
	duration("statement_timeout", "statements that run longer are ended, 0 for never", func(s *Settings) *time.Duration { return &s.Timeout }),
	{
		name: "TimeZone", doc: "time zone of timestamps with time zone as text and of their fields",
		set:  setZone,
		copy: func(to, from *Settings) { to.Zone = from.Zone },
		show: func(s *Settings) string { return s.Zone },
	},
	transactionIsolation,
}

func readOnly(name, doc string, show func(*Settings) string) variable {
	return variable{name: name, doc: doc, show: show}
}

// flag is a setting that is on or off.
func flag(name, doc string, field func(*Settings) *bool) variable {
	return variable{
		name: name, doc: doc, kind: "bool",
		set: func(s *Settings, v []string) (err error) {
			*field(s), err = boolean(name, v[0])
			return err
		},
		copy: func(to, from *Settings) { *field(to) = *field(from) },
		show: func(s *Settings) string { return onOff(*field(s)) },
	}
}

// fixed declares a setting that clients of other servers send. It accepts only the value that describes Skein: on, off
// or 0.
func fixed(name, doc, value string) variable {
	kind := "bool"
	if value == "0" {
		kind = "integer"
	}
	return variable{
		name: name, doc: doc, kind: kind,
		set: func(_ *Settings, v []string) error {
			on, err := boolean(name, v[0])
			if n, ok := readUnits(v[0], int64(time.Millisecond), timeUnits); err == nil && onOff(on) == value || ok && n == 0 && value == "0" {
				return nil
			}
			return invalidValue(name, v[0]).WithHint("The value is always %s.", value)
		},
		copy: func(_, _ *Settings) {},
		show: func(*Settings) string { return value },
	}
}

func invalidValue(name, value string) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidParameter, "invalid value for parameter %q: %.200q", name, value)
}

func onOff(b bool) string {
	if b {
		return "on"
	}
	return "off"
}

func boolean(name, text string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "on", "true", "yes", "1", "t", "y":
		return true, nil
	case "off", "false", "no", "0", "f", "n":
		return false, nil
	}
	return false, invalidValue(name, text).WithHint("Use on or off.")
}

// setSearchPath takes a list of names.
func setSearchPath(s *Settings, values []string) error {
	if len(values) > maxSearchPath {
		return invalidValue("search_path", strings.Join(values, ", ")).WithHint("Name at most %d schemas.", maxSearchPath)
	}
	path := make([]string, 0, len(values))
	for _, name := range values {
		if !utf8.ValidString(name) || strings.ContainsRune(name, 0) {
			return invalidValue("search_path", name)
		}
		if name != "" { // '' is how an empty path is written
			path = append(path, name)
		}
	}
	s.SearchPath = path
	return nil
}

func setNumericRules(s *Settings, values []string) error {
	rules, ok := catalog.ParseNumericRules(values[0])
	if !ok {
		return invalidValue(catalog.NumericRulesSetting, values[0]).WithHint("Use skein or postgresql.")
	}
	s.NumericRules = rules.String()
	return nil
}

// setZone takes the name of a time zone or a number of hours east of UTC.
func setZone(s *Settings, values []string) error {
	name := strings.TrimSpace(values[0])
	if hours, err := strconv.ParseFloat(name, 64); err == nil {
		if math.Abs(hours) >= 16 || math.IsNaN(hours) {
			return invalidValue("TimeZone", values[0]).WithHint("An offset must be less than 16 hours.")
		}
		name = exec.ZoneOfOffset(int64(math.Round(hours * 3600)))
	}
	zone, err := exec.CheckZone(name)
	if err != nil {
		return invalidValue("TimeZone", values[0]).WithHint("Use a name such as Europe/Berlin, or hours east of UTC.")
	}
	s.Zone = zone
	return nil
}

// duration is a setting in milliseconds or with a unit.
func duration(name, doc string, field func(*Settings) *time.Duration) variable {
	return variable{
		name: name, doc: doc, kind: "integer", unit: "ms", units: timeUnits,
		set: func(s *Settings, values []string) error {
			n, ok := readUnits(values[0], int64(time.Millisecond), timeUnits)
			if !ok || n > math.MaxInt32*int64(time.Millisecond) {
				return invalidValue(name, values[0]).WithHint("Use milliseconds or a text such as '30s'. The units are us, ms, s, min, h and d. 0 turns the timeout off.")
			}
			*field(s) = time.Duration(n)
			return nil
		},
		copy: func(to, from *Settings) { *field(to) = *field(from) },
		show: func(s *Settings) string { return spellUnits(int64(*field(s)), timeUnits) },
	}
}

func setQueryMemory(s *Settings, values []string) error {
	n, ok := readUnits(values[0], 1<<10, memoryUnits)
	if n >= minWorkMem {
		n = max(n, minQueryMemory)
	}
	if !ok || (n != 0 && n < minQueryMemory) {
		return invalidValue("skein.query_memory", values[0]).WithHint("Use kilobytes or a text such as '256MB', at least 1MB. The units are B, kB, MB, GB and TB. With 0, each node's own limit applies.")
	}
	s.QueryMemory = n
	return nil
}

// unit is a unit of a setting, as a number of the smallest one.
type unit struct {
	name string
	size int64
}

// The units from the largest on. The lists are never written to.
var (
	timeUnits = []unit{
		{"d", int64(24 * time.Hour)}, {"h", int64(time.Hour)}, {"min", int64(time.Minute)}, {"s", int64(time.Second)},
		{"ms", int64(time.Millisecond)}, {"us", int64(time.Microsecond)},
	}
	memoryUnits = []unit{{"TB", 1 << 40}, {"GB", 1 << 30}, {"MB", 1 << 20}, {"kB", 1 << 10}, {"B", 1}}
)

// unitSize returns the size of a unit, or 0.
func unitSize(name string, units []unit) int64 {
	if at := slices.IndexFunc(units, func(u unit) bool { return u.name == name }); at >= 0 {
		return units[at].size
	}
	return 0
}

// readUnits parses a non-negative number with an optional unit. Without a unit, it is multiplied by bare.
func readUnits(text string, bare int64, units []unit) (int64, bool) {
	text = strings.TrimSpace(text)
	digits := strings.TrimRight(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ ")
	size := bare
	if name := strings.TrimSpace(text[len(digits):]); name != "" {
		size = unitSize(name, units)
	}
	x, err := strconv.ParseFloat(digits, 64)
	if err != nil || size == 0 || x < 0 || x*float64(size) >= math.MaxInt64 || math.IsNaN(x) {
		return 0, false
	}
	return int64(math.Round(x * float64(size))), true
}

// spellUnits writes a number in the largest unit that it is a multiple of.
func spellUnits(n int64, units []unit) string {
	if n == 0 {
		return "0"
	}
	for _, u := range units {
		if n%u.size == 0 {
			return strconv.FormatInt(n/u.size, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10)
}

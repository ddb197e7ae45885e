package session

import (
	"math"
	"strconv"
	"strings"
	"time"

	"skein/sqlstate"
)

// Limit is one limit of a user. Only a superuser changes it, with ALTER ROLE.
type Limit struct {
	// Value is a time in nanoseconds, a size in bytes or a count. It is 0 for no limit.
	Value int64
	// Name is the name of the limit's setting, and Text its value as SHOW prints it.
	Name, Text string
	// Role is the role that it was set on. It is "ALL" for all roles, and "" if it is not set.
	Role string
}

// String names the limit, its value and its role, for an error message.
func (l Limit) String() string {
	if l.Role == allRoles {
		return l.Name + " = " + l.Text + " of all roles"
	}
	return l.Name + " = " + l.Text + " of role " + strconv.Quote(l.Role)
}

const allRoles = "ALL"

// permits reports whether a setting may have a value, where 0 is infinite.
func (l Limit) permits(n int64) bool { return l.Value == 0 || n != 0 && n <= l.Value }

// Limits are the limits of the user who has logged in.
type Limits struct {
	Timeout           Limit // of Settings.Timeout
	IdleInTransaction Limit // of Settings.IdleInTransaction
	Memory            Limit // of Settings.QueryMemory
	TotalMemory       Limit // bytes that all of the user's queries hold on each node
	Spill             Limit // bytes that one query has in spill files on each node
	Scan              Limit // bytes that one statement scans, on all nodes together
	Fetch             Limit // bytes that one statement fetches from the bucket, on all nodes together
	Queries           Limit // statements that run at a time on each gateway
	Weight            Limit // the user's share of the CPU and of admission; 0 is DefaultWeight
}

// All lists the limits that are set, by name.
func (l *Limits) All() (list []Limit) {
	for _, v := range variables {
		if v.limit != nil && v.limit.field(l).Role != "" {
			list = append(list, *v.limit.field(l))
		}
	}
	return list
}

// The default and the greatest cpu_weight.
const (
	DefaultWeight = 100
	maxWeight     = 10_000
)

// limitKind describes how a limit is parsed and stored.
type limitKind struct {
	field func(*Limits) *Limit
	// The value lies between least and most. A number without a unit counts in bare. 0 means no limit, unless unset is
	// another number.
	units                    []unit
	bare, least, most, unset int64
	hint                     string
}

func (k *limitKind) read(name string, values []string) (Limit, error) {
	text := strings.Join(values, ", ")
	n, ok := readUnits(text, k.bare, k.units)
	if k.units == nil {
		var err error
		n, err = strconv.ParseInt(strings.TrimSpace(text), 10, 64)
		ok = err == nil
	}
	if none := n == 0 && k.unset == 0 && !strings.ContainsAny(text, "123456789"); !ok || n > k.most || n < k.least && !none {
		return Limit{}, invalidValue(name, text).WithHint("%s", k.hint)
	}
	return Limit{Value: n, Name: name, Text: spellUnits(n, k.units)}, nil
}

// limit is a setting that a session can only show.
func limit(name, doc string, kind limitKind) variable {
	return variable{name: name, doc: doc, limit: &kind, show: func(s *Settings) string {
		if s.Limits == nil || kind.field(s.Limits).Role == "" {
			return spellUnits(kind.unset, kind.units)
		}
		return kind.field(s.Limits).Text
	}}
}

func timeLimit(field func(*Limits) *Limit) limitKind {
	return limitKind{
		field: field, units: timeUnits, bare: int64(time.Millisecond), least: int64(time.Millisecond), most: math.MaxInt32 * int64(time.Millisecond),
		hint: "Use milliseconds or a text such as '30s', from 1ms to 24d. 0 means no limit.",
	}
}

func sizeLimit(field func(*Limits) *Limit) limitKind {
	return limitKind{
		field: field, units: memoryUnits, bare: 1 << 10, least: minQueryMemory, most: math.MaxInt64,
		hint: "Use kilobytes or a text such as '256MB', at least 1MB. 0 means no limit.",
	}
}

var (
	cpuWeight = limit("cpu_weight", "share of the CPU and of the admission queue that the user gets beside other users", limitKind{
		field: func(l *Limits) *Limit { return &l.Weight }, least: 1, most: maxWeight, unset: DefaultWeight,
		hint: "Use a whole number from 1 to 10000. The default is 100.",
	})
	maxQueries = limit("max_concurrent_queries", "statements that the user runs at a time on each gateway, 0 for no limit", limitKind{
		field: func(l *Limits) *Limit { return &l.Queries }, least: 1, most: math.MaxInt32, hint: "Use a whole number. 0 means no limit.",
	})
	maxIdle = limit("max_idle_in_transaction_timeout", "the user's ceiling of idle_in_transaction_session_timeout, 0 for none",
		timeLimit(func(l *Limits) *Limit { return &l.IdleInTransaction }))
	maxMemory = limit("max_query_memory", "the user's ceiling of skein.query_memory, 0 for none",
		sizeLimit(func(l *Limits) *Limit { return &l.Memory }))
	maxFetch = limit("max_query_fetch", "bytes that one statement of the user may fetch from the bucket of cold rows, 0 for no limit",
		sizeLimit(func(l *Limits) *Limit { return &l.Fetch }))
	maxScan = limit("max_query_scan", "bytes that one statement of the user may scan, 0 for no limit",
		sizeLimit(func(l *Limits) *Limit { return &l.Scan }))
	maxSpill = limit("max_query_spill", "spill files that one query of the user may have on each node, 0 for what the nodes allow",
		sizeLimit(func(l *Limits) *Limit { return &l.Spill }))
	maxTimeout = limit("max_statement_timeout", "the user's ceiling of statement_timeout, 0 for none",
		timeLimit(func(l *Limits) *Limit { return &l.Timeout }))
	maxTotalMemory = limit("max_total_memory", "memory that all queries of the user may hold on each node, 0 for what the nodes allow",
		sizeLimit(func(l *Limits) *Limit { return &l.TotalMemory }))
)

// noLimits is never written to.
var noLimits Limits

// UserLimits returns Limits, or empty ones for nil.
func (s *Settings) UserLimits() *Limits {
	if s == nil || s.Limits == nil {
		return &noLimits
	}
	return s.Limits
}

// ceilings are the settings that a limit bounds. The list is never written to.
var ceilings = []struct {
	name  string
	limit func(*Limits) Limit
	value func(*Settings) *int64
}{
	{"idle_in_transaction_session_timeout", func(l *Limits) Limit { return l.IdleInTransaction }, func(s *Settings) *int64 { return (*int64)(&s.IdleInTransaction) }},
	{"skein.query_memory", func(l *Limits) Limit { return l.Memory }, func(s *Settings) *int64 { return &s.QueryMemory }},
	{"statement_timeout", func(l *Limits) Limit { return l.Timeout }, func(s *Settings) *int64 { return (*int64)(&s.Timeout) }},
}

// checkCeiling fails if the named setting is above its ceiling.
func (s *Settings) checkCeiling(v *variable) error {
	for _, c := range ceilings {
		if l := c.limit(s.UserLimits()); c.name == v.name && !l.permits(*c.value(s)) {
			return sqlstate.New(sqlstate.InsufficientPrivilege, "%s = %s exceeds the limit %s", v.name, v.show(s), l).
				WithHint("Give at most %s, and not 0. A superuser can change the limit with ALTER ROLE.", l.Text)
		}
	}
	return nil
}

// Limited returns the settings with every value lowered to its ceiling. It returns s itself if none is above.
func (s *Settings) Limited() *Settings {
	if s.Limits == nil {
		return s
	}
	out := s
	for _, c := range ceilings {
		if l := c.limit(s.Limits); !l.permits(*c.value(s)) {
			if out == s {
				out = new(*s)
			}
			*c.value(out) = l.Value
		}
	}
	return out
}

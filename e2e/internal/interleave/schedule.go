package interleave

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// MaxSessions is the greatest number of a session.
const MaxSessions = 4

// Schedule is an interleaving of statements. Its text has this form:
//
//	== name
//	setup: CREATE TABLE t (k int PRIMARY KEY)
//	1: BEGIN
//	2: INSERT INTO t VALUES (1)  -- a comment
//
// A schedule without a setup has that of the one before it.
type Schedule struct {
	Name  string
	Setup []string // the definitions, parents first, and then the INSERT statements
	Steps []Step
}

// Step is one request of a session. Sessions are numbered from 1.
type Step struct {
	Session int
	SQL     string
}

func (s Step) String() string { return fmt.Sprintf("%d: %s", s.Session, s.SQL) }

// Parse reads the schedules of a text. It ignores empty lines and those that begin with #.
func Parse(text string) (schedules []Schedule, _ error) {
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, " -- ")
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		if name, ok := strings.CutPrefix(line, "== "); ok {
			schedules = append(schedules, Schedule{Name: name})
			continue
		}
		if len(schedules) == 0 {
			return nil, fmt.Errorf("line %d: a schedule must begin with \"== name\"", i+1)
		}
		last := &schedules[len(schedules)-1]
		switch who, sql, _ := strings.Cut(line, ": "); {
		case who == "setup" && sql != "":
			last.Setup = append(last.Setup, sql)
		case len(who) == 1 && who[0] >= '1' && who[0] <= '0'+MaxSessions && sql != "":
			last.Steps = append(last.Steps, Step{int(who[0] - '0'), sql})
		default:
			return nil, fmt.Errorf("line %d: %q must begin with \"setup: \", or with \"1: \" to \"%d: \"", i+1, line, MaxSessions)
		}
	}
	for i := 1; i < len(schedules); i++ {
		if schedules[i].Setup == nil {
			schedules[i].Setup = schedules[i-1].Setup
		}
	}
	return schedules, nil
}

// String returns the text that Parse reads.
func (s Schedule) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "== %s\n", s.Name)
	for _, sql := range s.Setup {
		fmt.Fprintf(&b, "setup: %s\n", sql)
	}
	for _, step := range s.Steps {
		fmt.Fprintln(&b, step)
	}
	return b.String()
}

// The kinds of statements that need care. Schedules spell keywords in upper case.
var (
	definition     = regexp.MustCompile(`\b(CREATE|ALTER|DROP) `)
	blocksQueries  = regexp.MustCompile(`\b(ALTER|DROP|TRUNCATE|LOCK) `)
	lockingClause  = regexp.MustCompile(` FOR (UPDATE|NO KEY UPDATE|SHARE|KEY SHARE)`)
	probesLocks    = regexp.MustCompile(` (NOWAIT|SKIP LOCKED)`)
	beginsBlock    = regexp.MustCompile(`^BEGIN`)
	endsBlock      = regexp.MustCompile(`^(COMMIT|ROLLBACK)$`)
	affectsNoOther = regexp.MustCompile(`^(BEGIN|SAVEPOINT \w+|RELEASE \w+)$`)
	changesRows    = regexp.MustCompile(`^(INSERT|UPDATE|DELETE|MERGE|WITH) `)
)

func (s Step) isPlainQuery() bool {
	return strings.HasPrefix(s.SQL, "SELECT ") && !lockingClause.MatchString(s.SQL)
}

func (s Schedule) has(kind *regexp.Regexp) bool {
	return slices.ContainsFunc(s.Steps, func(step Step) bool { return kind.MatchString(step.SQL) })
}

package programs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// TestJobsAfterUpgrade runs the files testdata/*.sql, which have a statement in each line. The release runs the lines
// above "-- upgrade". The others must then have the same outcomes with and without an upgrade.
func TestJobsAfterUpgrade(t *testing.T) {
	lines := regexp.MustCompile(`(?m)^[^-\n].*`)
	forEachRelease(t, func(t *testing.T, r release) {
		forEachFile(t, "testdata/*.sql", func(t *testing.T, over protocol, text string) {
			before, after, found := strings.Cut(text, "\n-- upgrade\n")
			if !found {
				t.Fatal(`the line "-- upgrade" is missing`)
			}
			setup := programOf(lines.FindAllString(before, -1)...)
			r.checkUpgrade(t, over, setup, append(repetition(setup), programOf(lines.FindAllString(after, -1)...)...))
		})
	})
}

// TestSuitesAfterUpgrade lets the release create what its suites define, and repeats their statements after an upgrade.
func TestSuitesAfterUpgrade(t *testing.T) {
	testtier.Long(t)
	forEachRelease(t, func(t *testing.T, r release) {
		r.forEachSuite(t, func(t *testing.T, over protocol, suite program) {
			setup := slices.DeleteFunc(suite, func(s statement) bool { return s.meantToFail || !buildsUp.MatchString(s.sql) })
			if len(setup) > 0 {
				r.checkUpgrade(t, over, setup, repetition(setup))
			}
		})
	})
}

var (
	buildsUp     = regexp.MustCompile(`(?i)^(create|alter|comment|grant|insert|update|merge|refresh|set|reset)\b`)
	repeatable   = regexp.MustCompile(`(?i)^(insert|update|merge|refresh|set|reset)\b`)
	replaceable  = regexp.MustCompile(`(?is)^create (?:or replace )?((?:view|function|macro) .*)`)
	createsTable = regexp.MustCompile(`(?is)^create table ([\w.]+) (\([^;]*)$`)
	createsRows  = regexp.MustCompile(`(?i)\bcreate (?:or replace )?(?:table|view|materialized view) ([\w.]+) `)
	insertsRows  = regexp.MustCompile(`(?is)^insert into ([\w.]+) ([^;]*)$`)
)

// repetition returns a program that repeats the writes of a setup, and replaces each view and function with its own text.
// It gives each table a new twin with the same rows, and matches the rows of the two.
func repetition(setup program) program {
	var repeated, matches []string
	for _, s := range setup {
		if repeatable.MatchString(s.sql) {
			repeated = append(repeated, s.sql)
		}
		if m := replaceable.FindStringSubmatch(s.sql); m != nil {
			repeated = append(repeated, "CREATE OR REPLACE "+m[1])
		}
		if m := insertsRows.FindStringSubmatch(s.sql); m != nil {
			repeated = append(repeated, fmt.Sprintf("INSERT INTO %s_twin %s", m[1], m[2]))
		}
		if m := createsTable.FindStringSubmatch(s.sql); m != nil {
			repeated = append(repeated, fmt.Sprintf("CREATE TABLE %s_twin %s", m[1], m[2]))
			matches = append(matches,
				fmt.Sprintf("SELECT count(*) FROM (TABLE %s INTERSECT TABLE %[1]s_twin) AS common", m[1]),
				fmt.Sprintf("INSERT INTO %s TABLE %[1]s_twin ON CONFLICT DO NOTHING", m[1]))
		}
	}
	return slices.Concat(programOf(repeated...), programOf(matches...), reading(setup))
}

// reading returns a program that reads the tables and views of a setup.
func reading(setup program) (p program) {
	for _, s := range setup {
		for _, m := range createsRows.FindAllStringSubmatch(s.sql, -1) {
			p = append(p, statement{sql: "TABLE " + m[1]})
		}
	}
	return p
}

// checkUpgrade lets the release run the setup. It then runs a program on copies of that data, with the release and with this build.
func (r release) checkUpgrade(t *testing.T, over protocol, setup, p program) {
	data := t.TempDir()
	origin := start(t, r.binary, data)
	setup.run(t, over.connect(t, origin))
	if !testtier.Reduced(t) {
		t.Run("dump", func(t *testing.T) { r.checkDump(t, origin, setup) })
	}
	origin.Stop()
	onCopy := func(binary string, p program) []outcome {
		copied := t.TempDir()
		harness.NoError(t, os.CopyFS(copied, os.DirFS(data)))
		server := start(t, binary, copied)
		defer server.Kill()
		if binary == harness.Binary {
			mustRun(t, flight.connect(t, server), "CALL skein.finalize_upgrade()")
		}
		return p.run(t, over.connect(t, server))
	}
	onRelease := func() []outcome { return onCopy(r.binary, p) }
	released := onRelease()
	comparison{setup, p, released, onCopy(harness.Binary, p.keepingFailures(released)), onRelease}.check(t)
}

// failedLine matches the start of an error of psql, with the line of the file.
var failedLine = regexp.MustCompile(`(?m)^(psql:.*:\d+: ERROR:).*`)

// checkDump loads the release's pg_dump into the release and into this build, and compares the errors and the rows.
func (r release) checkDump(t *testing.T, origin *harness.DevServer, setup program) {
	programs := os.Getenv("E2E_PG_BIN")
	if programs == "" {
		t.Skip("E2E_PG_BIN does not name the folder of pg_dump and psql; run make test-programs")
	}
	dump := filepath.Join(t.TempDir(), "dump.sql")
	out, err := exec.Command(filepath.Join(programs, "pg_dump"), "--no-sync", "-f", dump, postgresURL(origin)).CombinedOutput()
	if err != nil && strings.Contains(string(out), "ERROR:") {
		t.Skipf("the release cannot dump this database: %s", out)
	} else if err != nil {
		t.Fatalf("pg_dump: %v\n%s", err, out)
	}
	p := reading(setup)
	load := func(binary string) (_ []outcome, log string) {
		server := start(t, binary, t.TempDir())
		defer server.Kill()
		out, err := exec.Command(filepath.Join(programs, "psql"), "-Xq", "-f", dump, postgresURL(server)).CombinedOutput()
		if err != nil {
			t.Fatalf("psql: %v\n%s", err, out)
		}
		return p.run(t, postgres.connect(t, server)), string(out)
	}
	released, releasedLog := load(r.binary)
	now, log := load(harness.Binary)
	for _, m := range failedLine.FindAllStringSubmatch(log, -1) {
		if !strings.Contains(releasedLog, m[1]) {
			t.Errorf("only the release loads this line of its dump: %s", m[0])
		}
	}
	comparison{setup, p, released, now, func() []outcome { again, _ := load(r.binary); return again }}.check(t)
}

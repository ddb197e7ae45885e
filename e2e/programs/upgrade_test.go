package programs

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// TestJobsAfterUpgrade runs the files testdata/*.sql, which have a statement in each line. The release runs the lines
// above "-- upgrade". The others must then have the same outcomes with and without an upgrade.
// From release 0.5 on, a long run tries each client for either part, and each route of the data.
// A file with the line "-- one client" runs both parts through the same client.
func TestJobsAfterUpgrade(t *testing.T) {
	lines := regexp.MustCompile(`(?m)^[^-\n].*`)
	forEachRelease(t, func(t *testing.T, r release) {
		isBasic, clients := testtier.Reduced(t) || r.commit == release04, allClients
		if isBasic {
			clients = []protocol{flight, postgres}
		}
		forEachFile(t, "testdata/*.sql", clients, func(t *testing.T, over protocol, text string) {
			before, after, found := strings.Cut(text, "\n-- upgrade\n")
			if !found {
				t.Fatal(`the line "-- upgrade" is missing`)
			}
			setup := programOf(lines.FindAllString(before, -1)...)
			how := r.fullTrial()
			if isBasic {
				how = basicTrial(t, over)
			} else if strings.Contains(text, "\n-- one client\n") {
				how.clients = []protocol{over}
			}
			r.checkUpgrade(t, over, setup, append(repetition(setup), programOf(lines.FindAllString(after, -1)...)...), how)
		})
	})
}

// TestSuitesAfterUpgrade lets the release create what its suites define, and repeats their statements after an upgrade.
func TestSuitesAfterUpgrade(t *testing.T) {
	testtier.Long(t)
	forEachRelease(t, func(t *testing.T, r release) {
		r.forEachSuite(t, func(t *testing.T, over protocol, suite program) {
			setup := slices.DeleteFunc(suite, func(s statement) bool {
				// Two runs of the release may agree by chance on how many randomly updated rows match a twin.
				return s.meantToFail || !buildsUp.MatchString(s.sql) || randomUpdate.MatchString(s.sql)
			})
			postponeExpiry(setup)
			if len(setup) > 0 {
				r.checkUpgrade(t, over, setup, repetition(setup), basicTrial(t, over))
			}
		})
	})
}

// postponeExpiry lengthens each ttl. Rows expire in the background, so two runs would lose them between different statements.
func postponeExpiry(setup program) {
	for i, s := range setup {
		setup[i].sql = ttlOption.ReplaceAllLiteralString(s.sql, "ttl = '900 years'")
	}
}

var (
	ttlOption    = regexp.MustCompile(`(?i)\bttl = '[^']*'`)
	buildsUp     = regexp.MustCompile(`(?i)^(create|alter|comment|grant|insert|update|merge|refresh|set|reset)\b`)
	randomUpdate = regexp.MustCompile(`(?is)^update\b.*\brandom\(\)`)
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

// route is a way in which this build takes over the data of a release.
type route string

const (
	finalized   route = "finalized"
	unfinalized route = "unfinalized"
	// viaLastRelease lets the last release finalize its own upgrade first.
	viaLastRelease route = "via-last-release"
)

// trial says how a program runs on the data of a release.
type trial struct {
	clients []protocol
	routes  []route
	// formats are those in which the data is also dumped and loaded.
	formats []dumpFormat
	// afterDump says that the program also runs on the loaded data.
	afterDump bool
}

// basicTrial runs a program through the client of its setup, after the finalization.
func basicTrial(t *testing.T, over protocol) trial {
	basic := trial{clients: []protocol{over}, routes: []route{finalized}}
	if !testtier.Reduced(t) {
		basic.formats = []dumpFormat{plainDump}
	}
	return basic
}

// fullTrial runs a program through each client, on each route, and on a loaded dump.
func (r release) fullTrial() trial {
	full := trial{clients: allClients, routes: []route{finalized, unfinalized}, formats: []dumpFormat{plainDump, customDump, insertsDump}, afterDump: true}
	if r.commit != harness.LastRelease {
		full.routes = append(full.routes, viaLastRelease)
	}
	return full
}

// checkUpgrade lets the release run the setup. It then runs a program on copies of that data, with the release and with this build.
func (r release) checkUpgrade(t *testing.T, over protocol, setup, p program, how trial) {
	data := t.TempDir()
	origin := start(t, r.binary, data)
	setup.run(t, over.connect(t, origin))
	for _, format := range how.formats {
		t.Run("dump-"+string(format), func(t *testing.T) {
			loaded, today := r.checkDump(t, origin, setup, format)
			if how.afterDump && format == plainDump {
				r.checkProgram(t, setup, p, how.clients, loaded, map[route]string{"loaded": today})
			}
		})
	}
	origin.Stop()
	upgraded := map[route]string{}
	for _, way := range how.routes {
		upgraded[way] = way.apply(t, data)
	}
	r.checkProgram(t, setup, p, how.clients, data, upgraded)
}

// apply returns a data directory on which this build can start.
func (way route) apply(t *testing.T, data string) string {
	finalizers := []string{harness.Binary}
	switch way {
	case unfinalized:
		return data
	case viaLastRelease:
		finalizers = []string{harness.BuildRelease(t, harness.LastRelease), harness.Binary}
	}
	data = copyOf(t, data)
	for _, binary := range finalizers {
		server := start(t, binary, data)
		mustRun(t, flight.connect(t, server), "CALL skein.finalize_upgrade()")
		server.Stop()
	}
	return data
}

// checkProgram compares the outcomes of a program in the release with those in this build. Each run gets a copy of its data directory.
func (r release) checkProgram(t *testing.T, setup, p program, clients []protocol, data string, today map[route]string) {
	for _, over := range clients {
		onCopy := func(t *testing.T, binary, data string, p program) []outcome {
			server := start(t, binary, copyOf(t, data))
			defer server.Kill()
			return p.run(t, over.connect(t, server))
		}
		released := onCopy(t, r.binary, data, p)
		for way, upgraded := range today {
			t.Run(string(over)+"-"+string(way), func(t *testing.T) {
				now := onCopy(t, harness.Binary, upgraded, p.keepingFailures(released))
				comparison{setup, p, released, now, func() []outcome { return onCopy(t, r.binary, data, p) }}.check(t)
			})
		}
	}
}

func copyOf(t *testing.T, data string) string {
	copied := t.TempDir()
	harness.NoError(t, os.CopyFS(copied, os.DirFS(data)))
	return copied
}

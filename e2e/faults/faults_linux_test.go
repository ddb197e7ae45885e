package faults

import (
	"context"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/skewload"
	"skein/internal/testing/testtier"
)

var maxWait = flag.Duration("max-wait", 0, "fail if a statement takes longer; 0 for no bound")

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

func TestFaults(t *testing.T) {
	testtier.LongSequential(t)
	var names []string
	cases := map[string]func(*testing.T){}
	for _, f := range table {
		for _, r := range allRoles {
			if f.roles == nil || slices.Contains(f.roles, r) {
				name := f.name + "/" + string(r)
				names, cases[name] = append(names, name), func(t *testing.T) { f.run(t, r) }
			}
		}
	}
	for _, name := range testtier.SelectParts(t, names) {
		t.Run(name, cases[name])
	}
}

func (f fault) run(t *testing.T, r role) {
	l := startLab(t, f)
	createTables(l)
	l.assign(r)
	clients := startClients(l)
	skew := skewload.Start(t, l.admin, skewload.Config{Gateways: []string{l.Flight}, Level: "SERIALIZABLE", Clients: 3, Seed: 1, Pause: roundPause})
	clients.awaitRounds(1)

	end := f.begin(l)
	clients.awaitRounds(1)
	if f.health != nil {
		l.awaitComplaint(f.health(l), true)
	}
	harness.NoError(t, clients.open("idle table").run("INSERT INTO idle SELECT generate_series(1, 30)"))
	clients.awaitRounds(2)
	skew.AwaitCommits(5)

	end()
	if f.health != nil {
		l.awaitComplaint(f.health(l), false)
	}
	clients.awaitRounds(1)
	clients.stop()
	clients.verify()
	skew.ExpectSerializable(l.admin)
	harness.ExpectRows(t, l.admin, "SELECT count(*) FROM idle", "30")
}

// awaitComplaint waits until skein.health has, or no longer has, a complaint that matches a pattern.
func (l *lab) awaitComplaint(pattern string, wanted bool) {
	l.T.Helper()
	complaint := regexp.MustCompile(pattern)
	harness.Eventually(l.T, "skein.health", func(ctx context.Context) error {
		rows, err := harness.Query(ctx, l.admin, "SELECT name || ': ' || summary FROM skein.health WHERE status <> 'ok'")
		if err == nil && slices.ContainsFunc(rows, complaint.MatchString) != wanted {
			err = fmt.Errorf("a match of %q is %v in:\n%s", pattern, !wanted, strings.Join(rows, "\n"))
		}
		return err
	})
}

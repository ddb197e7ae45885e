//go:build linux

package soak

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/google/go-cmp/cmp"

	"skein/e2e/internal/dbstate"
	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// archive is the folder of `skein backup --follow`. New bases and --keep-for bound its size.
type archive struct {
	cluster  *cluster
	follower *process
	moment   float64 // the last complete one that watch has seen
}

func startArchive(c *cluster) *archive {
	folder := c.t.TempDir()
	follower := c.addCommand("follower", folder, "backup", folder, "--follow", "--base-every", "4 minutes", "--keep-for", "3 minutes",
		"--addr", c.gateways[killedGateway].flight+","+c.gateways[steadyGateway].flight)
	follower.running.AwaitLog("following from")
	return &archive{cluster: c, follower: follower}
}

func (a *archive) run(l *load) {
	l.start(&workload{name: "archive", pace: 2 * time.Second, step: a.watch})
}

// watch has progress when the archive has a later moment. No fault of this test may cause a gap.
func (a *archive) watch(ctx context.Context, _ *session, _ *rand.Rand) error {
	metrics, err := scrape(ctx, a.follower.http)
	if err != nil {
		return errIdle // The follower may be down. The load notices if that lasts.
	}
	if gaps, damaged := metrics["skein_archive_gaps_total"], metrics["skein_archive_damaged_files"]; gaps+damaged > 0 {
		return fmt.Errorf("the archive has %.0f gaps and %.0f damaged files", gaps, damaged)
	}
	moment := metrics["skein_archive_moment_timestamp_seconds"]
	if moment <= a.moment {
		return errIdle
	}
	a.moment = moment
	return nil
}

// check stops the follower, restores its last moment into a new node, and compares that with the cluster.
func (a *archive) check() {
	c := a.cluster
	a.follower.running.Stop()
	a.command("backup", a.follower.folder, "--verify")
	target := harness.StartDev(c.t, c.t.TempDir(), "--bucket", c.t.TempDir())
	a.command("restore", a.follower.folder, "--to", "latest", "--addr", target.Flight)
	wantDefinitions, wantRows := a.contents(c.admin)
	restored := harness.Dial(c.t, target.Flight)
	harness.MustExec(c.t, restored, "VACUUM cold") // The comparison then reads its rows from the new bucket.
	harness.Until(c.t, restored, "SELECT cold_bytes > 0 FROM skein.tables WHERE table_name = 'cold'", "true")
	gotDefinitions, gotRows := a.contents(restored)
	var err error
	if diff := cmp.Diff(wantDefinitions, gotDefinitions); diff != "" {
		err = fmt.Errorf("definitions (-source +restored):\n%s", diff)
	}
	for table, rows := range wantRows {
		err = errors.Join(err, sameRows("rows of "+table, rows, gotRows[table]))
	}
	if err != nil {
		c.t.Fatalf("the restore differs from its source:\n%v", err)
	}
	c.t.Logf("the restore agrees in %d definitions and the rows of %d tables", len(wantDefinitions), len(wantRows))
}

// command is harness.Command with more patience, for a command that must succeed.
func (a *archive) command(args ...string) {
	t := a.cluster.t
	p := harness.Start(t, args...)
	select {
	case <-p.Exited:
		if p.Err != nil {
			t.Fatalf("skein %s: %v\n%s", args[0], p.Err, p.Stderr.String())
		}
	case <-time.After(patience):
		t.Fatalf("skein %s does not end", args[0])
	}
}

func (a *archive) contents(db *client.Client) (definitions map[string]string, rows map[string][]string) {
	t := a.cluster.t
	definitions, err := dbstate.Definitions(harness.Context(t), db)
	harness.NoError(t, err)
	dump, err := dbstate.Catalog(harness.Context(t), db)
	harness.NoError(t, err)
	rows = map[string][]string{}
	for _, table := range dump.Tables {
		name := table.QualifiedName()
		rows[name], err = dbstate.Rows(harness.Context(t), db, "TABLE "+name)
		harness.NoError(t, err)
	}
	return definitions, rows
}

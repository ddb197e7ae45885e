package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/randomsql"
	"skein/internal/cli/client"
	"skein/internal/metastore"
	"skein/internal/proto/archiveproto"
)

func tryPoll(ctx context.Context, c *client.Client, r archiveproto.Request) (reply archiveproto.Reply, err error) {
	body, err := json.Marshal(r)
	if err == nil {
		body, err = c.ActionWith(ctx, archiveproto.ActionPoll, body)
	}
	if err == nil {
		err = json.Unmarshal(body, &reply)
	}
	return reply, err
}

// mustPoll waits out elections, and expects the chain to continue.
func mustPoll(t *testing.T, c *client.Client, r archiveproto.Request) (reply archiveproto.Reply) {
	t.Helper()
	harness.Eventually(t, "a poll", func(ctx context.Context) (err error) {
		reply, err = tryPoll(ctx, c, r)
		return err
	})
	if reply.Lost != "" {
		t.Fatalf("%+v: %s", r, reply.Lost)
	}
	return reply
}

func pollRefused(t *testing.T, c *client.Client, r archiveproto.Request, code string) {
	t.Helper()
	if _, err := tryPoll(harness.Context(t), c, r); harness.SQLState(err) != code {
		t.Errorf("%+v: %v, want %s", r, err, code)
	}
}

func queryMoment(t *testing.T, c *client.Client, query string) int64 {
	t.Helper()
	rows, err := harness.Query(harness.Context(t), c, query)
	harness.NoError(t, err)
	moment, err := strconv.ParseInt(rows[0], 10, 64)
	harness.NoError(t, err)
	return moment
}

func expectSameCatalog(t *testing.T, when string, got, want *metastore.MetaSnapshot) {
	t.Helper()
	if missing, differ := archiveproto.Diff(got, want); differ {
		text, _ := json.Marshal(missing)
		t.Fatalf("%s, the catalog lacks %s", when, text)
	}
}

// No one polls during a random history, and then all nodes are killed. One poll still gives the dump after each statement.
func TestPollGivesEveryDump(t *testing.T) {
	t.Parallel()
	cluster := harness.StartClusterOf(t, 3, 2)
	cluster.AwaitAll()
	c, g := harness.Dial(t, cluster.Flight), randomsql.New(*backupFirstSeed)
	harness.AwaitNodes(t, c, 3)
	harness.MustCreate(t, c, "CREATE TABLE both_at_once (n int)")
	first := mustPoll(t, c, archiveproto.Request{Follower: "chain"})
	harness.MustExec(t, c, "BEGIN; INSERT INTO both_at_once VALUES (1); ALTER TABLE both_at_once ADD m int; COMMIT")
	committed := queryMoment(t, c, fmt.Sprintf("SELECT epoch_us(_commit_time) FROM skein.stored_changes(%d, %d, %d)",
		first.Catalog.Tables[0].ID, first.UpTo, queryMoment(t, c, "SELECT epoch_us(now())")))
	harness.MustExec(t, c, "DROP TABLE both_at_once")
	type step struct {
		statement string
		moment    int64
		dump      *metastore.MetaSnapshot
	}
	var steps []step
	for range 80 {
		_, statement := g.Next(dumpOf(t, c))
		refusalOf(t, c, statement)
		before, moment := archiveproto.Content(dumpOf(t, c)), queryMoment(t, c, "SELECT epoch_us(now())")
		if _, raced := archiveproto.Diff(before, archiveproto.Content(dumpOf(t, c))); !raced { // with a split, for example
			steps = append(steps, step{statement, moment, before})
		}
	}
	for _, p := range slices.Concat(cluster.Workers, cluster.Gateways) {
		p.Kill()
	}
	cluster.StartAll()
	cluster.AwaitAll()
	c = harness.Dial(t, cluster.Flights[1])
	reply := mustPoll(t, c, archiveproto.Request{Follower: "chain", After: first.UpTo, Archived: first.UpTo, WantCatalog: true})
	expectSameCatalog(t, "at the start", reply.Catalog, first.Catalog)
	if len(reply.Versions) < 20 || reply.Versions[0].At != committed || !slices.Contains(reply.Written, first.Catalog.Tables[0].ID) {
		t.Fatalf("a row has committed at %d, and the reply is %+v", committed, reply)
	}
	for _, s := range steps {
		for ; len(reply.Versions) > 0 && reply.Versions[0].At <= s.moment; reply.Versions = reply.Versions[1:] {
			reply.Catalog = archiveproto.Apply(reply.Catalog, reply.Versions[0].Delta)
		}
		expectSameCatalog(t, "after "+s.statement, reply.Catalog, s.dump)
	}

	// The other gateway reports the age too, which grows without a follower.
	age := awaitArchiveAge(t, cluster.Healths[3], func(age float64) bool { return age >= 0 })
	awaitArchiveAge(t, cluster.Healths[3], func(later float64) bool { return later > age })
	harness.MustExec(t, c, "CALL skein.end_archive('chain')")
	awaitArchiveAge(t, cluster.Healths[3], func(age float64) bool { return age < 0 })
}

// awaitArchiveAge waits for a value of the cluster's metric. It is -1 while there is no series.
func awaitArchiveAge(t *testing.T, address string, wanted func(float64) bool) (age float64) {
	t.Helper()
	harness.Eventually(t, "the archive's age", func(ctx context.Context) error {
		series, err := scrape(ctx, address)
		age = -1
		for name, value := range series {
			if strings.HasPrefix(name, "skein_cluster_archive_age_seconds") {
				age = value
			}
		}
		if err == nil && !wanted(age) {
			return fmt.Errorf("it is %v", age)
		}
		return err
	})
	return age
}

func TestPollChecksAccessAndStaysOutOfTheLogs(t *testing.T) {
	t.Parallel()
	g, request := startGuarded(t), archiveproto.Request{Follower: "chain"}
	pollRefused(t, g.bob, request, "42501")
	harness.Refused(t, g.bob, "CALL skein.end_archive('chain')", "42501")
	harness.MustExec(t, g.ann, "GRANT pg_backup TO bob")
	for _, bad := range []archiveproto.Request{{}, {Follower: strings.Repeat("x", 65)}, {Follower: "chain", After: -1}} {
		pollRefused(t, g.bob, bad, "22023")
	}
	for range 10 {
		request.After = mustPoll(t, g.bob, request).UpTo
	}
	if _, text := g.audited(); strings.Count(text, "POLL ARCHIVE") != 2 {
		t.Errorf("want the denial and the first poll in the audit log:\n%s", text)
	}
	harness.ExpectRows(t, g.ann, "SELECT count(*) FROM skein.recent_queries WHERE statement LIKE 'POLL%'", "0")

	// A policy also hides the split keys of earlier definitions.
	harness.MustExec(t, g.ann, "CREATE TABLE s.ranged (k int PRIMARY KEY) PARTITION BY RANGE (k) WITH (splits = '7'); ALTER TABLE s.ranged ENABLE ROW LEVEL SECURITY")
	for c, want := range map[*client.Client]int{g.ann: 2, g.bob: 1} {
		if got := mustPoll(t, c, request).Versions[0].Tables.Changed[0].Tablets; len(got) != want {
			t.Errorf("the tablets are %v, want %d", got, want)
		}
	}

	harness.MustExec(t, g.bob, "CALL skein.end_archive('chain')")
	harness.Refused(t, g.bob, "CALL skein.end_archive('chain')", "42704")
	if reply, err := tryPoll(harness.Context(t), g.bob, request); err != nil || reply.Lost == "" || reply.Cluster == "" {
		t.Errorf("the poll of an ended chain: %+v, %v", reply, err)
	}
}

// pollWhileGated keeps the commands of the catalog log from a worker that could not apply them.
func (g gateChecks) pollWhileGated() {
	c := harness.Dial(g.T, g.Flights[0])
	pollRefused(g.T, c, archiveproto.Request{Follower: "chain"}, "55000")
	harness.Refused(g.T, c, "CALL skein.end_archive('chain')", "55000")
}

func (g gateChecks) pollAfterFinalization() {
	c := g.client()
	first := mustPoll(g.T, c, archiveproto.Request{Follower: "chain"})
	harness.MustExec(g.T, c, "CREATE SCHEMA archived")
	versions := mustPoll(g.T, c, archiveproto.Request{Follower: "chain", After: first.UpTo}).Versions
	if !slices.ContainsFunc(versions, func(v archiveproto.Version) bool {
		return archiveproto.Apply(first.Catalog, v.Delta).HasSchema("archived")
	}) {
		g.T.Errorf("no version has the new schema: %+v", versions)
	}
	harness.MustExec(g.T, c, "CALL skein.end_archive('chain')")
}

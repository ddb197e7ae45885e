package archive

import (
	"context"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/files/s3test"
)

// Idle rounds advance the hold but write no record, so the next follower resumes below the hold.
func TestSplitOfAnIdleTableCausesNoGap(t *testing.T) {
	t.Parallel()
	src, loc := startFlock(t), newFolder(t)
	f := loc.follow(src)
	f.awaitMore("rounds_total", 3)
	f.Kill()
	src.exec("VACUUM")
	src.split("birds")
	after := changeFlock(src)
	f = loc.follow(src)
	f.Stop()
	f.expectLogged("gap from", 0)
	f.expectCopies()
	loc.expectRestores(after)
}

// The base is paused in a newer table, which it copies first. It then finds tablets that no catalog lists.
func TestBaseKeepsTheOrderOfATableThatIsSplitAndDropped(t *testing.T) {
	t.Parallel()
	src, server := startNode(t), s3test.Start(t)
	src.exec("CREATE TABLE ordered AS SELECT range AS n FROM range(20000)", createFlock)
	loc, resume := withPausedBases(t, server)
	f := loc.startFollower(src)
	f.await("the chain", func(context.Context) error {
		return harness.ContainsAll(strings.Join(server.Keys(), " "), "/archive/log/")
	})
	before := src.now()
	src.split("ordered")
	src.split("ordered") // The first rows now have the highest tablet ids.
	src.exec("DROP TABLE ordered")
	resume()
	f.AwaitLog("following from")
	f.Stop()
	harness.ExpectRows(t, loc.restore(before).sql, "SELECT count(*), bool_and(n = place - 1) FROM (SELECT n, row_number() OVER () AS place FROM ordered) r", "20000,true")
}

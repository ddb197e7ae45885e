package follow

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"
)

func (c *fakeCluster) expectWaiting(f *follower) {
	c.t.Helper()
	if err := c.step(f); err == nil || !strings.Contains(err.Error(), "may still write") {
		c.t.Fatalf("the follower does not wait for its rival: %v", err)
	}
}

func TestRivalIsReplacedOnlyAfterSilence(t *testing.T) {
	for name, lag := range map[string]time.Duration{"current": 0, "catching up": 24 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, c *fakeCluster, rival *follower) {
				time.Sleep(lag)
				c.busy = true
				f := c.follower("other")
				for range 10 {
					c.expectWaiting(f)
					c.check(c.step(rival))
				}
				for range 2*time.Minute/testInterval + 1 {
					c.expectWaiting(f)
				}
				c.check(errors.Join(c.step(f), c.step(f)))
				c.expectLogged("--encrypt-to or --exclude has changed", 1)
				c.expectLogged("following from", 2)
				if err := errors.Join(c.step(rival), c.step(rival)); !errors.As(err, &fatal{}) {
					t.Fatalf("the rival goes on: %v", err)
				}
			})
		})
	}
}

func TestVanishedArchiveIsReported(t *testing.T) {
	for name, stale := range map[string]bool{"by a look at the log": true, "by an append": false} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, c *fakeCluster, f *follower) {
				c.expectLogged("vanished", 0)
				c.check(errors.Join(os.RemoveAll(c.folder), os.Mkdir(c.folder, 0o700))) // A mount point stays.
				c.busy, f.chain.stale = true, stale
				gone := now()
				c.run(time.Minute, f)
				c.expectLogged("WARNING: the archive has vanished", 1)
				if tail := c.follower("").chain.tail; tail.Base.Moment < gone || tail.Complete != now() {
					t.Fatalf("archiving has not resumed: %+v", tail)
				}
			})
		})
	}
}

package sweep

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/metastore/sweepstate"
	"skein/internal/proto/consistency"
	"skein/sqlstate"
	"skein/storage"
)

var hourly = Settings{Interval: time.Hour, Delay: 3 * time.Hour, ScrubInterval: 4 * time.Hour}

// cooled returns a cluster whose tablet 100 names some objects.
func cooled(objects int) (c *cluster, names []string) {
	c = newWorld(1).newCluster("a")
	id := c.addTablet()
	for range objects {
		names = append(names, c.cool(id))
	}
	c.tablets[id].catchUp()
	return c, names
}

func (c *cluster) rounds(t *testing.T, n int) {
	t.Helper()
	for range n {
		s := c.sweeper()
		if _, err := s.Tick(t.Context(), c.state.Clock, time.Hour); err != nil {
			t.Fatal(err)
		}
		if err := s.Round(t.Context(), hourly); err != nil {
			t.Fatal(err)
		}
	}
}

func (c *cluster) expectStored(t *testing.T, name string, want bool) {
	t.Helper()
	if _, stored := c.objects[name]; stored != want {
		t.Fatalf("%s is stored: %v, want %v", name, stored, want)
	}
}

func TestGarbageWaitsForTheDelay(t *testing.T) {
	c, names := cooled(2)
	strangers := []string{"a/notes.txt", "ab/1/100/1-0123456789abcdef", "a/1/999/1-0123456789abcdef"}
	for _, name := range strangers {
		c.objects[name] = []byte("x")
	}
	c.release(100, 1)
	c.tablets[100].catchUp()
	c.rounds(t, 3)
	c.expectStored(t, names[1], true)
	if got := c.state.Report.Garbage; got != (sweepstate.Amount{Objects: 1, Bytes: objectSize}) {
		t.Errorf("the garbage is %+v", got)
	}
	c.rounds(t, 1)
	c.expectStored(t, names[1], false)
	if got := c.state.Report; got.Garbage.Objects != 0 || got.Stored.Objects != 2 {
		t.Errorf("the report is %+v", got)
	}
	c.rounds(t, 4)
	for _, name := range append(strangers, names[0]) {
		c.expectStored(t, name, true)
	}
	c.expectStored(t, "a/notice", false)
}

func TestUnreadableRecords(t *testing.T) {
	c, names := cooled(1)
	clear(c.tablets)
	c.rounds(t, 3)
	c.objects["a/notice"] = []byte("{")
	c.rounds(t, 3)
	c.expectStored(t, names[0], true)

	c.objects["a/pins/later"] = []byte(`{"format":2}`)
	c.state.Clock += 10 * time.Hour
	if err := c.sweeper().Round(t.Context(), hourly); err == nil || !strings.Contains(c.state.Report.Failure, "a/pins/later") {
		t.Fatalf("the round ends with %v, and reports %+v", err, c.state.Report)
	}
	c.expectStored(t, names[0], true)
	if err := c.sweeper().Unpin(t.Context(), "later"); err != nil {
		t.Fatal(err)
	}
	c.rounds(t, 1)
	c.expectStored(t, names[0], false)
}

// Later releases must read these.
func TestStoredRecords(t *testing.T) {
	c, names := cooled(2)
	clear(c.tablets)
	c.objects["a/pins/p"] = []byte(`{"format":1,"objects":["` + names[0] + `"]}`)
	c.objects["a/notice"] = []byte(`{"format":1,"resumed":{"epoch":0,"token":""},"since":{"` + names[0] + `":0,"` + names[1] + `":0}}`)
	c.state.Clock = hourly.Delay
	c.rounds(t, 1)
	c.expectStored(t, names[0], true)
	c.expectStored(t, names[1], false)
}

func TestNamesOfPins(t *testing.T) {
	c, _ := cooled(1)
	for _, name := range []string{"", "../x", "fork.b.c", strings.Repeat("x", 65)} {
		if _, err := c.sweeper().Pin(t.Context(), name); sqlstate.CodeOf(err) != sqlstate.InvalidParameter {
			t.Errorf("pinning %q: %v", name, err)
		}
	}
	if err := c.sweeper().Unpin(t.Context(), "../notice"); sqlstate.CodeOf(err) != sqlstate.UndefinedObject {
		t.Errorf("removing an unknown pin: %v", err)
	}
}

// A fork's id follows from its name, so a second fork with that name meets the markers and the pin of the first.
func TestForksWithOneName(t *testing.T) {
	a, names := cooled(1)
	start := func(token string) *cluster {
		b := a.clone()
		b.id, b.state = "b", b.state.Fork("a", token)
		b.rounds(t, 1)
		return b
	}
	first := start("first")
	a.rounds(t, 5)
	second := start("second")
	if first.rounds(t, 1); first.state.Stopped != sweepstate.Conflict || second.state.Stopped != sweepstate.Conflict {
		t.Fatalf("the forks are stopped by %q and %q", first.state.Stopped, second.state.Stopped)
	}
	if _, err := second.sweeper().Resume(t.Context()); err != nil {
		t.Fatal(err)
	}
	if n, err := second.sweeper().Pin(t.Context(), "snap"); n != 1 || err != nil {
		t.Fatalf("pinned %d objects: %v", n, err)
	}
	clear(a.tablets)
	a.rounds(t, 5)
	if want := []string{"copy.b.snap", "fork.b.second"}; !slices.Equal(a.state.Report.Pins, want) || a.state.Stopped != "" {
		t.Fatalf("the original has %+v", a.state)
	}
	clear(second.tablets)
	second.rounds(t, 1)
	a.rounds(t, 5)
	a.expectStored(t, names[0], true)
	if err := second.sweeper().Unpin(t.Context(), "snap"); err != nil {
		t.Fatal(err)
	}
	a.rounds(t, 4)
	a.expectStored(t, names[0], false)
}

func TestResumingBesideARunningTwinStopsAgain(t *testing.T) {
	a, _ := cooled(1)
	b := a.newCluster("a")
	name := b.cool(b.addTablet())
	if !b.state.InUse() {
		t.Fatal("the twin's leader would not watch the bucket")
	}
	for range 2 {
		if resumed, err := a.resume(t.Context()); !resumed || err != nil {
			t.Fatalf("resumed: %v, %v", resumed, err)
		}
		b.rounds(t, 1)
		a.rounds(t, 5)
		a.expectStored(t, name, true)
	}
}

// forgetful is a bucket whose listings lag.
type forgetful struct{ Bucket }

func (forgetful) Write(context.Context, string, []byte) error { return nil }

func TestListingMustShowTheMarker(t *testing.T) {
	c, _ := cooled(1)
	s := c.sweeper()
	s.Bucket = forgetful{s.Bucket}
	if _, err := s.Check(t.Context()); sqlstate.CodeOf(err) != sqlstate.IOError {
		t.Fatalf("the check ends with %v", err)
	}
}

func TestScrub(t *testing.T) {
	c, names := cooled(40)
	c.rounds(t, 1)
	if n := len(c.verified); n == 0 || n > 20 {
		t.Errorf("one round of four has read %d of 40 objects", n)
	}
	c.rounds(t, 3)
	for _, name := range names {
		if c.verified[name] != 1 {
			t.Fatalf("%s was read %d times", name, c.verified[name])
		}
	}
	expect := func(want ...string) {
		t.Helper()
		var got []string
		for _, f := range c.state.Faults {
			if got = append(got, f.Object); f.Table != 1 || f.Tablet != 100 {
				t.Errorf("the fault is %+v", f)
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("the faults are %v, want %v", got, want)
		}
	}
	delete(c.objects, names[0])
	c.objects[names[1]] = []byte("x")
	c.rounds(t, 1)
	expect(names[0], names[1])
	c.damaged[names[39]] = true
	c.rounds(t, 4)
	expect(names[0], names[1], names[39])

	c.objects[names[0]], c.objects[names[1]] = make([]byte, objectSize), make([]byte, objectSize)
	c.rounds(t, 1)
	expect(names[39])
	c.release(100, 39)
	c.tablets[100].catchUp()
	c.rounds(t, 1)
	expect()
}

// A folder whose volume is not mounted is empty, and takes writes.
func TestEmptyBucketIsRefusedUntilResumed(t *testing.T) {
	c, _ := cooled(1)
	clear(c.objects)
	if _, err := c.sweeper().Check(t.Context()); sqlstate.CodeOf(err) != sqlstate.IOError || len(c.objects) > 0 {
		t.Fatalf("the check writes %d objects, and returns %v", len(c.objects), err)
	}
	if resumed, err := c.sweeper().Resume(t.Context()); !resumed || err != nil {
		t.Fatal(resumed, err)
	}
	if _, err := c.sweeper().Check(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestResumeEndsOnlyAKnownConflict(t *testing.T) {
	a, _ := cooled(1)
	namesake := a.newCluster("a")
	if resumed, err := namesake.sweeper().Resume(t.Context()); resumed || sqlstate.CodeOf(err) != sqlstate.ObjectNotInState {
		t.Fatal(resumed, err)
	}
	if resumed, err := namesake.sweeper().Resume(t.Context()); !resumed || err != nil {
		t.Error(resumed, err)
	}
}

func TestForkKeepsTheSuspensionOfARecovery(t *testing.T) {
	state := sweepstate.State{Epoch: 1}.Stop(sweepstate.Recovered).Stop(sweepstate.Conflict)
	if got := state.Fork("a", "t").Stopped; got != sweepstate.Recovered {
		t.Errorf("the fork's sweep is stopped by %q", got)
	}
}

// The second replica may close before the next page, and must not pass for one without objects.
func TestPageOmitsAReplicaThatItHasNotBegun(t *testing.T) {
	replicas := func(yield func(catalog.TabletID, storage.Objects) bool) {
		_ = yield(5, storage.Objects{Held: []string{"a"}, Settled: 1}) && yield(6, storage.Objects{Held: []string{"b"}, Settled: 1})
	}
	if page := Page(replicas, consistency.Object{}, 1); !page.More || len(page.Settled) != 1 {
		t.Errorf("the page is %+v", page)
	}
}

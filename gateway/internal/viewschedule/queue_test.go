package viewschedule

import (
	"slices"
	"testing"
	"time"

	"skein/catalog"
	"skein/gateway/internal/matview"
	"skein/internal/base/hlc"
	"skein/internal/privilege"
)

// model drives a queue with a clock of its own. Its views have an interval of a second.
type model struct {
	queue
	t   *testing.T
	now time.Time
}

func newModel(t *testing.T) *model {
	return &model{queue: queue{views: map[catalog.TableID]*view{}}, t: t, now: time.Unix(1e9, 0)}
}

// add adds a view that is due.
func (m *model) add(id catalog.TableID, changed bool, sources ...catalog.TableID) *view {
	m.views[id] = &view{
		table: &catalog.Table{ID: id, View: &catalog.View{Refresh: &catalog.RefreshOptions{Every: time.Second}}},
		facts: facts{version: 1, query: matview.Dependencies{Sources: sources}}, listed: m.now, changed: changed,
	}
	return m.views[id]
}

func (m *model) starts(after time.Duration, want ...catalog.TableID) {
	m.t.Helper()
	m.now = m.now.Add(after)
	var got []catalog.TableID
	for _, t := range m.take(m.now) {
		got = append(got, t.table.ID)
	}
	if !slices.Equal(got, want) {
		m.t.Fatalf("views %v start, want %v", got, want)
	}
}

func (m *model) succeeds(after time.Duration, id catalog.TableID) {
	m.now = m.now.Add(after)
	v := m.views[id]
	v.task.checkpoint, v.task.wrote = matview.Checkpoint{At: hlc.TimestampOf(v.began), Started: v.began}, hlc.TimestampOf(m.now)
	v.finish(v.task, m.now)
}

func TestChainIsRefreshedInOneRound(t *testing.T) {
	m := newModel(t)
	m.add(1, true, 2) // It also reads a table that changes.
	m.add(2, false, 3)
	m.add(3, true)
	for _, took := range []time.Duration{300 * time.Millisecond, time.Millisecond, 100 * time.Millisecond} {
		for id := catalog.TableID(3); id > 0; id-- {
			m.starts(0, id)
			m.succeeds(took, id)
		}
		m.starts(time.Second - 3*took - 1)
		m.now = m.now.Add(1)
	}
}

func TestSlowViewDoesNotHoldUpItsReader(t *testing.T) {
	m := newModel(t)
	m.add(1, true)
	m.add(2, true, 1)
	m.starts(0, 1)
	m.succeeds(1500*time.Millisecond, 1)
	m.starts(0, 2, 1) // The first one is due again already.
	m.succeeds(time.Millisecond, 2)
	m.starts(time.Second)
	m.starts(time.Second, 2)
	m.succeeds(time.Millisecond, 2)
	m.starts(time.Second, 2)
}

func TestSlowViewsLeaveRoom(t *testing.T) {
	m := newModel(t)
	for id := range catalog.TableID(100) {
		m.add(id, true).took = time.Minute
	}
	running := len(m.take(m.now))
	if running != maxSlow {
		t.Fatalf("%d slow views start", running)
	}
	for id := range catalog.TableID(100) {
		m.add(100+id, true)
	}
	m.starts(0, 100, 101, 102, 103)
	m.succeeds(time.Millisecond, 100)
	m.starts(0, 104)
	for range 100 {
		m.now = m.now.Add(slowTime)
		running += len(m.take(m.now))
	}
	if running+maxQuick != maxTasks {
		t.Errorf("%d tasks run", running+maxQuick)
	}
}

func TestSlowViewsOfOneOwnerLeaveRoomForAnother(t *testing.T) {
	m := newModel(t)
	for id := range catalog.TableID(100) {
		m.add(id, true).took = time.Minute
	}
	m.take(m.now)
	for id := range catalog.TableID(20) {
		v := m.add(100+id, true)
		v.took, v.table.ACL = time.Minute, &privilege.ACL{Owner: "board"}
	}
	m.starts(time.Second, 100, 101, 102, 103, 104, 105, 106, 107)
}

func TestViewWithoutReportsIsNotIdle(t *testing.T) {
	m := newModel(t)
	m.add(1, false)
	m.starts(unconfirmedTime)
	m.starts(1, 1)
}

func TestFailingViewBacksOff(t *testing.T) {
	m := newModel(t)
	v := m.add(1, true)
	m.starts(0, 1)
	for _, seconds := range []time.Duration{1, 2, 4, 8, 16, 32, 60, 60} {
		v.task.failure.Count++
		v.finish(v.task, m.now)
		m.starts(seconds*time.Second - 1)
		m.starts(1, 1)
	}
	if first, last := backoff(time.Hour, 1), backoff(time.Hour, 1000); first != time.Minute || last != time.Hour {
		t.Errorf("an hourly view pauses from %s to %s", first, last)
	}
}

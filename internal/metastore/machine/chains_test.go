package machine

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/hlc"
	"skein/internal/base/retention"
	"skein/internal/metastore"
	"skein/internal/metastore/cataloglog"
	"skein/internal/metastore/metastoretest"
	"skein/internal/privilege"
	"skein/internal/proto/archiveproto"
	"skein/internal/proto/staging"
	"skein/sqlstate"
)

// followed is a state with a clock, and with a replica that applies the same commands.
type followed struct {
	*busyCase
	moment            int64
	replica           *State
	disk, replicaDisk store
}

func newFollowed(t *testing.T) *followed {
	f := &followed{busyCase: newCaseOf(t, compat.Archiving), moment: 1e15, disk: store{}}
	f.disk.save(f.s)
	f.replica, f.replicaDisk = f.disk.restore(t), maps.Clone(f.disk)
	return f
}

func (f *followed) run(r metastore.Request) (answer metastore.Answer) {
	f.t.Helper()
	c := MetaCommand{Command: r.Command(), Body: []byte(jsonOf(f.t, metastore.Identified(r, f.id))), Clock: hlc.TimestampOf(time.UnixMicro(f.moment))}
	for _, s := range []*State{f.replica, f.s} {
		encoded, err := s.Apply(c)
		if err == nil {
			err = json.Unmarshal(encoded, &answer)
		}
		if err != nil {
			f.t.Fatal(err)
		}
	}
	return answer
}

// step runs a request that must succeed, in a moment of its own.
func (f *followed) step(r metastore.Request) metastore.Answer {
	f.t.Helper()
	f.moment += 10
	return mustAccept(f.t, f.run(r))
}

// restartReplica also checks that both states have stored the same, and returns the number of log entries.
func (f *followed) restartReplica() (entries int) {
	f.t.Helper()
	f.disk.save(f.s)
	f.replicaDisk.save(f.replica)
	if !maps.EqualFunc(f.disk, f.replicaDisk, bytes.Equal) {
		f.t.Fatal("the replicas have diverged")
	}
	f.replica = f.replicaDisk.restore(f.t)
	for key := range f.disk {
		if key[0] == cataloglog.EntryRecord {
			entries++
		}
	}
	return entries
}

func (f *followed) poll(r metastore.PollChain) *archiveproto.Reply {
	f.t.Helper()
	if r.UpTo == 0 {
		r.UpTo = f.moment
	}
	mustAccept(f.t, f.run(r))
	reply, err := f.replica.CatalogLog.Reader(r).Reply(f.t.Context())
	if err != nil {
		f.t.Fatal(err)
	}
	return overTheWire(f.t, reply)
}

func (f *followed) begin(id string) int64 { return f.poll(metastore.PollChain{ID: id}).UpTo }

func (f *followed) expectLost(id string, after int64, reason string) {
	f.t.Helper()
	if lost := f.poll(metastore.PollChain{ID: id, After: after}).Lost; !strings.Contains(lost, reason) || reason == "" && lost != "" {
		f.t.Fatalf("chain %s is lost with %q, want %q", id, lost, reason)
	}
}

func (f *followed) expectEntries(want int) {
	f.t.Helper()
	if got := f.restartReplica(); got != want {
		f.t.Fatalf("the log has %d entries, want %d", got, want)
	}
}

func (f *followed) expectChains(want ...string) {
	f.t.Helper()
	var got []string
	for _, c := range f.s.Snapshot().Chains {
		got = append(got, c.ID)
	}
	if !slices.Equal(got, want) {
		f.t.Fatalf("the chains are %v, want %v", got, want)
	}
}

func cyclingSequence(name string, increment int64) catalog.Sequence {
	options := catalog.SequenceOptions{Bits: 64, Start: 5, Increment: increment, Min: 1, Max: 9, Cache: 1, Cycle: true}
	return catalog.Sequence{Schema: catalog.DefaultSchema, Name: name, SequenceOptions: options}
}

// loggedRequest adds the other parts of a dump to anyRequest, and the changes that make no version.
func (r randomCatalog) loggedRequest(id string) metastore.Request {
	if r.IntN(2) == 0 {
		return r.anyRequest(id)
	}
	q := oneOf(r, append(slices.Clip(r.s.Snapshot().Sequences), &metastore.SequenceState{})...)
	turned := q.Sequence
	turned.Increment = -turned.Increment
	schema := oneOf(r, "s", staging.Schema(nil, 0))
	return oneOf[metastore.Request](r,
		metastore.AllocateValues{ID: q.ID, Count: 1}, metastore.AllocateValues{ID: q.ID, Count: 3},
		metastore.SetSequence{ID: q.ID, Last: r.Int64N(10), Called: r.sometimes()},
		metastore.DefineSequence{Sequence: cyclingSequence("q"+r.name(), oneOf[int64](r, 1, -2))},
		metastore.DefineSequence{Sequence: oneOf(r, q.Sequence, turned), Restart: oneOf(r, nil, new(r.Int64N(10)))},
		metastore.DropSequences{IDs: []catalog.SequenceID{q.ID}, Cascade: true},
		metastore.CreateSchema{Name: schema}, metastore.DropSchema{Name: schema, Cascade: true},
		metastore.CreateTable{Table: tableIn(schema, r.name())},
		metastore.Comment{Schema: oneOf(r, "", "s"), Text: oneOf(r, "", r.name())},
		metastore.SetSetting{Name: metastore.SettingHistoryRetention, Value: oneOf(r, "", "2h")},
		metastore.SignOn{Name: "linked", Create: true, Token: metastore.Link{Issuer: "i", Subject: "s", IssuedAt: int64(r.s.Counters.Version), Roles: oneOf(r, nil, []string{"a"})}},
		metastore.DropUser{Name: r.name()},
		metastore.ChangeAccess{Actor: privilege.System, Change: privilege.Change{Action: privilege.OnRoles, Roles: []string{privilege.Backup}, Grantees: []string{r.name()}}},
		metastore.CommitTransaction{Timestamp: hlc.Add(r.s.Counters.Timestamp, 5*time.Microsecond), Changes: []metastore.CatalogChange{r.change("")}},
	)
}

// definitionsOf returns a catalog as text, without the positions of its sequences.
func definitionsOf(t *testing.T, shared *metastore.MetaSnapshot) string {
	c := *shared
	c.Tables, c.Sequences = append([]*catalog.Table{}, c.Tables...), nil
	for _, q := range shared.Sequences {
		c.Sequences = append(c.Sequences, &metastore.SequenceState{Sequence: q.Sequence, Comment: q.Comment, ACL: q.ACL})
	}
	return jsonOf(t, &c)
}

// dumps has the catalog after the last change of each moment.
type dumps map[int64]*metastore.MetaSnapshot

func (d dumps) at(moment int64) *metastore.MetaSnapshot {
	for d[moment] == nil {
		moment--
	}
	return d[moment]
}

// check compares each moment of a reply with the dumps.
func (d dumps) check(t *testing.T, after int64, reply *archiveproto.Reply) {
	t.Helper()
	c, versions := reply.Catalog, reply.Versions
	tables, latest := map[catalog.TableID]bool{}, map[catalog.SequenceID]archiveproto.Position{}
	for _, p := range reply.Positions {
		latest[p.ID] = p
	}
	for moment := after; moment <= reply.UpTo; moment++ {
		if len(versions) > 0 && versions[0].At == moment {
			if _, changed := archiveproto.Diff(d.at(moment-1), d.at(moment)); !changed {
				t.Fatalf("a version changes nothing: %s", jsonOf(t, versions[0]))
			}
			c, versions = archiveproto.Apply(c, versions[0].Delta), versions[1:]
		} else if moment > after && d[moment] == nil {
			continue
		}
		if got, want := definitionsOf(t, c), definitionsOf(t, d.at(moment)); got != want {
			t.Fatalf("at %d of (%d, %d]:\n%s\nwant\n%s", moment, after, reply.UpTo, got, want)
		}
		for _, table := range c.Tables {
			tables[table.ID] = true
		}
		placed := archiveproto.PlaceAll(c.Sequences, moment, reply.Resets, latest)
		for i, want := range d.at(moment).Sequences {
			if got := placed[i]; (got.Last-want.Last)*want.Increment < 0 || got.Last == want.Last && want.Called && !got.Called {
				t.Fatalf("at %d: %+v is behind %+v", moment, got, want)
			}
		}
	}
	if want := slices.Sorted(maps.Keys(tables)); len(versions) > 0 || !slices.Equal(reply.Written, want) {
		t.Fatalf("%d versions are out of order; the tables are %v, want %v", len(versions), reply.Written, want)
	}
}

func TestTheCatalogLogGivesTheDumpOfEveryMoment(t *testing.T) {
	defer func(n int) { retention.CatalogReplyBytes = n }(retention.CatalogReplyBytes)
	retention.CatalogReplyBytes = 3000
	var all []archiveproto.Delta
	divided := 0
	for seed := range uint64(6) {
		f := newFollowed(t)
		r := randomCatalog{rand.New(rand.NewPCG(seed, 2)), f.s}
		for range 20 {
			f.run(r.loggedRequest(f.id()))
		}
		began := f.begin("chain")
		last := archiveproto.Content(f.s.Snapshot())
		taken, followers := dumps{began: last}, [2]int64{began, began}
		for range 300 {
			f.moment += oneOf[int64](r, -2, 0, 0, 1, 5) // The proposers' clocks differ.
			f.run(r.loggedRequest(f.id()))
			// Of the changes without a version, only those that are logged have an ordered timestamp.
			if now := overTheWire(t, archiveproto.Content(f.s.Snapshot())); !reflect.DeepEqual(now, last) {
				last, taken[archiveproto.MomentOf(max(f.s.Counters.Timestamp, f.s.Counters.Closed+1))] = now, now
			}
			if r.IntN(40) == 0 {
				f.restartReplica()
			}
			if after := &followers[r.IntN(2)]; r.IntN(10) == 0 {
				reply := f.poll(metastore.PollChain{ID: "chain", After: *after, UpTo: f.moment - r.Int64N(5), Archived: *after, WantCatalog: true})
				taken.check(t, *after, reply)
				if *after = reply.UpTo; reply.More {
					divided++
				}
				for _, v := range reply.Versions {
					all = append(all, v.Delta)
				}
			}
		}
	}
	for field, value := range reflect.ValueOf(archiveproto.Compose(all)).Fields() {
		if value.IsZero() && field.Name != "Nodes" {
			t.Errorf("no version has changed %s", field.Name)
		}
	}
	if divided == 0 {
		t.Error("no reply has reached its bound")
	}
}

func TestTheCatalogLogKeepsOnlyWhatIsNeeded(t *testing.T) {
	f := newFollowed(t)
	table := f.step(metastore.CreateTable{Table: metastoretest.PlainTable("t", 1)}).Table
	f.step(metastore.DefineSequence{Sequence: cyclingSequence("q", 1)})
	draw := metastore.AllocateValues{ID: f.s.Snapshot().Sequences[0].ID, Count: 1}
	began := f.begin("a")
	f.step(metastore.LockTable{ID: table.ID, Version: table.Version})
	f.step(metastore.RecordBackup{UnixMS: 1})
	f.step(metastore.CreateSchema{Name: staging.Schema(nil, 0)})
	f.step(metastore.CreateTable{Table: tableIn(staging.Schema(nil, 0), "t")})
	f.step(metastore.LeaseGateway{Gateway: "g", UntilUnixMS: 1})
	f.step(metastore.CreateTable{Table: metastoretest.TemporaryTable("g", "s", "t")})
	f.step(draw)
	f.expectEntries(0)
	for range 100 {
		f.step(draw)
	}
	f.expectEntries(1)

	version := f.s.Counters.Version
	f.moment += time.Hour.Microseconds()
	first := f.poll(metastore.PollChain{ID: "a", After: began})
	f.moment += 10
	second := f.poll(metastore.PollChain{ID: "a", After: first.UpTo, Archived: first.UpTo})
	if first.Resets[0].Up.Last != 9 || len(second.Resets) != 0 || second.Positions[0].Up.Last != 6 || f.s.Counters.Version != version {
		t.Errorf("positions %v and %v, version %d after %d", first.Positions, second.Positions, f.s.Counters.Version, version)
	}
	f.expectEntries(0)
	f.expectLost("a", began, "no longer has") // A stale follower does not end the chain of the other.
	f.expectLost("a", second.UpTo, "")

	f.step(metastore.CreateSchema{Name: "s"})
	f.expectEntries(1)
	f.step(metastore.EndChain{ID: "a"})
	f.step(metastore.DropSchema{Name: "s"})
	f.expectEntries(0)
	mustReject(t, f.run(metastore.EndChain{ID: "a"}), sqlstate.UndefinedObject)
}

func TestAChainBeginsAfterTheLastVersion(t *testing.T) {
	f := newFollowed(t)
	f.step(metastore.CreateSchema{Name: "s"})
	if reply := f.poll(metastore.PollChain{ID: "a", UpTo: f.moment - 5}); reply.UpTo != f.moment || len(reply.Catalog.Schemas) != 1 {
		t.Errorf("at %d: %s", f.moment, jsonOf(t, reply))
	}
}

func TestLostChains(t *testing.T) {
	defer func(n int) { retention.CatalogLogBytes = n }(retention.CatalogLogBytes)
	retention.CatalogLogBytes = 2000
	f := newFollowed(t)
	f.expectLost("unknown", 1, "does not know")
	slow, quick := f.begin("slow"), f.begin("quick")
	for i := range 50 {
		f.step(metastore.CreateSchema{Name: fmt.Sprint("s", i)})
		reply := f.poll(metastore.PollChain{ID: "quick", After: quick})
		if quick = reply.UpTo; len(reply.Versions) != 1 || f.restartReplica() > 15 {
			t.Fatalf("step %d, %d entries: %s", i, f.restartReplica(), jsonOf(t, reply))
		}
	}
	f.expectLost("slow", slow, "no longer has")
	f.expectLost("quick", quick+1, "older copy")
	f.expectLost("quick", quick, "older copy")
	f.expectEntries(0)

	again := f.begin("quick")
	f.expectLost("quick", again, "")
	f.step(metastore.Recover{RequestID: "recovery"})
	f.expectLost("quick", again, "recovered")
	f.expectChains("slow", "quick")

	f.moment += (6 * 24 * time.Hour).Microseconds()
	f.begin("late")
	f.moment += (2 * 24 * time.Hour).Microseconds()
	f.step(metastore.CloseCatalog{})
	f.expectChains("late")
}

func TestAResetIsSeenAfterAnotherFollowerHasPolled(t *testing.T) {
	f := newFollowed(t)
	ends := []int64{f.begin("a")}
	for range 300 {
		f.moment += 10
		ends = append(ends, f.poll(metastore.PollChain{ID: "a", After: ends[0]}).UpTo)
	}
	for _, end := range ends {
		f.expectLost("a", end, "")
	}
	f.restartReplica()
	f.moment += 10
	undone := f.poll(metastore.PollChain{ID: "a", After: ends[300]}).UpTo
	f.s, f.replica = f.disk.restore(t), f.disk.restore(t)
	f.moment += 10
	f.expectLost("a", ends[300], "")
	f.expectLost("a", undone, "older copy")
}

func TestChainsAreReplacedAndBounded(t *testing.T) {
	f := newFollowed(t)
	archive := func(id string) {
		at := f.begin(id)
		f.poll(metastore.PollChain{ID: id, After: at, Archived: at})
	}
	archive("old")
	f.poll(metastore.PollChain{ID: "attempt", Replaces: "old"})
	f.poll(metastore.PollChain{ID: "new", Replaces: "attempt"})
	f.expectChains("old", "attempt", "new")
	archive("new")
	want := []string{"new"}
	f.expectChains(want...)

	for i := range 2 * cataloglog.MaxChains {
		f.begin(fmt.Sprint("failed", i))
	}
	for i := range cataloglog.MaxChains - 1 {
		want = append(want, fmt.Sprint("chain", i))
		archive(want[i+1])
	}
	mustReject(t, f.run(metastore.PollChain{ID: "more", UpTo: f.moment}), sqlstate.ProgramLimitExceeded)
	f.poll(metastore.PollChain{ID: "more", Replaces: "new"})
	f.expectChains(append(want[1:], "more")...)
}

package manifest

import (
	"cmp"
	"math"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"testing"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/wire"
	"skein/internal/types/rowid"
	"skein/storage/internal/encoding"
	"skein/storage/internal/idlist"
	"skein/storage/internal/segment"
	"skein/storage/internal/vectortest"
)

// testRun is a sorted run in memory, and its IDReader.
type testRun struct {
	testing.TB
	members []*Entry
	ids     map[uint64][]int64 // by Entry.ID
	lists   map[uint64]idlist.List
	idMap   []idlist.List
}

func (r *testRun) WithRowIDs(id uint64, _ *segment.Meta, use func(idlist.List) error) error {
	return use(r.lists[id])
}

func (r *testRun) WithIDMap(_ uint64, part int, use func(idlist.List) error) error {
	return use(r.idMap[part])
}

func (r *testRun) must(err error) {
	if err != nil {
		r.Helper()
		r.Fatal(err)
	}
}

func (r *testRun) list(stored []byte) idlist.List {
	bytes := new(encoding.Buffer)
	bytes.Add(stored)
	d, err := idlist.ReadDirectory(bytes)
	r.must(err)
	return idlist.List{Directory: d, Bytes: bytes}
}

// add appends the member that a function makes of a segment.
func (r *testRun) add(ids []int64, member func(*segment.Segment) (*Entry, *segment.Segment, error)) {
	rows := vectortest.BatchOf(vectortest.Ints(make([]int64, len(ids))...))
	encoded, err := segment.Encode(vectortest.TableOf(nil, catalog.BigInt), []*columnar.Batch{rows})
	r.must(err)
	s, stored, err := member(encoded)
	r.must(err)
	ref, _ := s.Meta.RowIDs()
	s.ID, r.members = uint64(len(r.ids)), append(r.members, s)
	r.ids[s.ID], r.lists[s.ID] = ids, r.list(stored.Parts()[0][s.Meta.HeaderBytes:][ref.Offset:][:ref.Size])
}

const firstTestID = 1<<32 - 1000

func scramble(n int) int { return int(xxhash.Sum64(wire.BigEndian64(uint64(n))) >> 34) }

// sortKeys give the rows their keys, in the order of arrival.
var sortKeys = map[string]func(row int) int{
	"ordered": func(row int) int { return row },
	"random":  scramble,
	"metrics": func(row int) int { return row % 600 },
	"events": func(row int) int { // 40 open sessions of tenants with a Zipf distribution
		return int(math.Pow(1500, float64(scramble(row/12+scramble(row)%40))/(1<<30)))
	},
}

// newTestRun sorts rows whose ids are a step apart. Their commit timestamps ascend only if the step is 1.
func newTestRun(t testing.TB, key func(int) int, rows, memberRows, step int) *testRun {
	r, ids := &testRun{TB: t, ids: map[uint64][]int64{}, lists: map[uint64]idlist.List{}}, make([]int64, rows)
	var commits []IDCommit
	for row := range ids {
		if ids[row] = int64(key(row)<<32 | row); row%(rows/20+1) == 0 {
			commits = append(commits, IDCommit{uint64(firstTestID + row*step), uint64(10 + len(commits)*step%23)})
		}
	}
	slices.Sort(ids)
	for i := range ids {
		ids[i] = firstTestID + int64(uint32(ids[i]))*int64(step)
	}
	var b RunBuilder
	for ids := range slices.Chunk(ids, memberRows) {
		r.add(ids, func(s *segment.Segment) (*Entry, *segment.Segment, error) { return b.Add(s, ids) })
	}
	_, parts := b.Finish(commits)
	for _, part := range parts {
		r.idMap = append(r.idMap, r.list(part))
	}
	return r
}

// thin drops some members, and rewrites the others with some of their rows.
func (r *testRun) thin(rng *rand.Rand) {
	old := r.members
	r.members = nil
	for i, s := range old {
		if i%3 == 0 && len(old) > 1 {
			continue
		}
		var keep []int32
		var ids []int64
		for row, id := range r.ids[s.ID] {
			if row == 0 || rng.IntN(3) > 0 && row/17_000 != i%2 {
				keep, ids = append(keep, int32(row)), append(ids, id)
			}
		}
		r.add(ids, func(encoded *segment.Segment) (*Entry, *segment.Segment, error) {
			return s.Rewritten(encoded, keep, ids)
		})
	}
}

func (r *testRun) restart() {
	record := r.members[0].Run().Encode()
	for i, s := range r.members {
		decoded, err := DecodeEntry(s.Key(), s.Encode())
		r.must(err)
		r.members[i], decoded.Meta = decoded, s.Meta
	}
	r.must(cmp.Or(JoinRun(r.members, record), CheckJoined(r.members)))
}

func (r *testRun) checkPlaces(rng *rand.Rand, step int) {
	span := int(r.members[0].LastRow()-firstTestID)/step + 2
	placeOf := slices.Repeat([]Place{{Segment: -1}}, span)
	for m, s := range r.members {
		for row, id := range r.ids[s.ID] {
			placeOf[int(id-firstTestID)/step] = Place{int32(m), int32(row)}
		}
	}
	present, err := ReadIDSet(r, r.members)
	r.must(err)
	if middle := uint64(firstTestID + span/2*step); present.Count(0, middle)+present.Count(middle, 1<<60) != StoredRows(r.members) {
		r.Fatal("the set of ids counts other rows")
	}
	for _, n := range append(slices.Repeat([]int{1, 1, 3}, 20), 60, 1500, 9000) {
		ids := make([]uint64, n)
		for i := range ids {
			ids[i] = uint64(firstTestID + rng.IntN(span)*step)
		}
		slices.Sort(ids)
		places, err := Places(r, r.members, ids)
		r.must(err)
		var kept rowid.Set
		for i, id := range ids {
			if want := placeOf[int(id-firstTestID)/step]; places[i] != want || present.Has(id) != (want.Segment >= 0) {
				r.Fatalf("id %d of %d is at %v, not %v", id, n, places[i], want)
			} else if want.Segment >= 0 {
				kept.Add(id)
			}
		}
		r.checkLocate(new(rowid.NewSet(slices.Compact(ids))), &kept)
	}
}

func (r *testRun) checkLocate(sought, want *rowid.Set) {
	var got rowid.Set
	visit := func(m int, rows []uint32) {
		if !slices.IsSorted(rows) {
			r.Fatal("the rows do not ascend")
		}
		for _, row := range rows {
			got.Add(uint64(r.ids[r.members[m].ID][row]))
		}
	}
	missing, rest, err := LocateDense(r, r.members, sought, func(m int, rows Rows) { visit(m, slices.Collect(rows.All())) })
	r.must(err)
	more, err := Locate(r, r.members, rest.ToArray(), visit)
	if r.must(err); !got.Equals(want) || uint64(missing+more) != sought.GetCardinality()-want.GetCardinality() {
		r.Fatalf("%d rows are found and %d missing, want %d found", got.GetCardinality(), missing+more, want.GetCardinality())
	}
}

func (r *testRun) checkVisibility(rng *rand.Rand) {
	var selector Selector
	for range 20 {
		s, ts := new(*r.members[rng.IntN(len(r.members))]), 9+rng.Uint64N(26)
		from := rng.IntN(s.Meta.Rows)
		to, deleted := min(from+1+rng.IntN(2000), s.Meta.Rows), 9+rng.Uint64N(26)
		s.Deletes = NewDeleteBitmap(s.Meta.Rows, []Tombstone{{uint32(to - 1), deleted}})
		bitmap, n, err := selector.ReadVisible(r, s, ts, from, to)
		r.must(err)
		loaded, err := s.Load(r, from, to)
		r.must(err)
		for row := from; row < to; row++ {
			id, want := uint64(r.ids[s.ID][row]), false
			for _, c := range s.Run().Commits {
				if c.ID <= id {
					want = c.TS <= ts && (row < to-1 || deleted > ts)
				}
			}
			got := [...]bool{bitmap == nil || Rows(bitmap).Has(row-from), loaded.Visible(row, ts), s.VisibleWithID(row, id, ts)}
			if slices.Contains(got[:], !want) || loaded.RowID(row) != id {
				r.Fatalf("row %d at %d: visible is %v, want %t", id, ts, got, want)
			} else if want {
				n--
			}
		}
		if n != 0 {
			r.Fatalf("the count is off by %d", n)
		}
	}
}

func TestSortedRuns(t *testing.T) {
	for name, key := range sortKeys {
		t.Run(name, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(1, 2))
			for _, size := range []struct{ rows, memberRows, step int }{{1, 1, 1}, {50, 7, 3}, {5000, 5000, 1000}, {140_000, 40_000, 1}} {
				r := newTestRun(t, key, size.rows, size.memberRows, size.step)
				toHistory := func() {
					past, err := DecodeWhole(r.members[0].Meta, r.members[0].EncodeWhole())
					r.must(err)
					r.members, r.idMap = []*Entry{past}, nil
				}
				for _, change := range []func(){func() {}, func() { r.thin(rng) }, r.restart, toHistory} {
					change()
					r.checkPlaces(rng, size.step)
					r.checkVisibility(rng)
				}
			}
		})
	}
}

func TestRepeatedSearchReadsNothing(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	r, ids := newTestRun(t, scramble, 50, 7, 1), []uint64{firstTestID, firstTestID + 7, firstTestID + 30}
	want, err := Places(r, r.members, ids)
	r.must(err)
	earlier := NewEntry(99, r.members[0].Meta, 0, nil)
	got, err := Places(nil, append([]*Entry{earlier}, r.members...), ids[:2])
	if r.must(err); got[1] != (Place{want[1].Segment + 1, want[1].Row}) {
		t.Errorf("the places are %v, and were %v", got, want)
	}
	got, err = Places(r, slices.Delete(r.members, int(want[1].Segment), int(want[1].Segment)+1), ids)
	if r.must(err); got[1].Segment >= 0 {
		t.Error("a row of a dropped member is found")
	}
}

func FuzzSortedRunRecords(f *testing.F) {
	member := newTestRun(f, scramble, 50, 7, 3).members[0]
	member.Order = &Order{Key: []catalog.SortColumn{{Column: 1}}}
	body := func(record []byte) []byte { return record[:len(record)-4] }
	f.Add(body(member.Encode()), body(member.Run().Encode()))
	f.Fuzz(func(t *testing.T, entry, run []byte) {
		s, err := DecodeEntry(member.Key(), AppendChecksum(slices.Clone(entry)))
		if err != nil || JoinRun([]*Entry{s}, AppendChecksum(slices.Clone(run))) != nil {
			return
		}
		if ts := s.Run().CommittedAt(s.LastRow()); ts < s.MinTS || ts > s.MaxTS {
			t.Fatalf("a commit at %d lies outside %d to %d", ts, s.MinTS, s.MaxTS)
		}
	})
}

// BenchmarkPlaces searches a run of 16 full members.
func BenchmarkPlaces(b *testing.B) {
	const rows = 16 * segment.MaxRows
	for _, name := range []string{"events", "metrics", "random"} {
		r, listed := newTestRun(b, sortKeys[name], rows, segment.MaxRows, 1), 0
		for _, l := range r.lists {
			listed += l.Bytes.Len()
		}
		for batch, n := range map[string]int{"one": 1, "thousand": 1000} {
			b.Run(name+"/"+batch, func(b *testing.B) {
				rng, ids := rand.New(rand.NewPCG(1, 2)), make([]uint64, n)
				for b.Loop() {
					for i := range ids {
						ids[i] = firstTestID + rng.Uint64N(rows)
					}
					slices.Sort(ids)
					if _, err := Places(r, r.members, ids); err != nil {
						b.Fatal(err)
					}
				}
				b.ReportMetric(float64(listed)/rows, "ids-B/row")
				b.ReportMetric(float64(r.members[0].Run().MapBytes)/rows, "map-B/row")
			})
		}
	}
}

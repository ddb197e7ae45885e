package machine

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/retention"
	"skein/internal/metastore"
)

func jsonOf(t *testing.T, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// randomVersions calls check with the snapshots so far, after each of many random requests.
func randomVersions(t *testing.T, gate compat.Gate, check func(r randomCatalog, all []*metastore.MetaSnapshot)) {
	for seed := range uint64(3) {
		c := newCaseOf(t, gate)
		r := randomCatalog{rand.New(rand.NewPCG(seed, 1)), c.s}
		all := []*metastore.MetaSnapshot{c.s.Snapshot()}
		metastore.Succeed(all[0], nil)
		for range 100 {
			request, last := r.request(c.id()), all[len(all)-1]
			if len(last.Sequences) > 0 && r.sometimes() {
				request = metastore.AllocateValues{ID: oneOf(r, last.Sequences...).ID, Count: 1}
			}
			c.do(request.Command(), request)
			next := c.s.Snapshot()
			metastore.Succeed(next, last)
			all = append(all, next)
			check(r, all)
		}
	}
}

func TestRepliesResolveToTheWholeSnapshot(t *testing.T) {
	defer func(bound int) { retention.CatalogChanges = bound }(retention.CatalogChanges)
	retention.CatalogChanges = 400
	for _, gate := range []compat.Gate{compat.KeptHistory, compat.LargeCatalogs} {
		deltas, abridged, whole := 0, 0, 0
		randomVersions(t, gate, func(r randomCatalog, all []*metastore.MetaSnapshot) {
			now, previous := all[len(all)-1], all[len(all)-2]
			for _, known := range []*metastore.MetaSnapshot{previous, oneOf(r, all...)} {
				var reply metastore.SnapshotReply
				request := metastore.RequestAfter(known, true)
				request.Delta = request.Delta && gate == compat.LargeCatalogs // Older gateways ask for none.
				if err := json.Unmarshal([]byte(jsonOf(t, metastore.ReplyTo(request, now))), &reply); err != nil {
					t.Fatal(err)
				}
				switch {
				case reply.Changed != nil:
					deltas++
					for _, sent := range reply.Tables {
						if metastore.VisibleTable(known, sent.ID) == metastore.VisibleTable(now, sent.ID) {
							t.Fatalf("table %d is sent though it is unchanged", sent.ID)
						}
					}
				case reply.OmittedTables != nil:
					abridged++
				case known == previous && gate == compat.LargeCatalogs:
					t.Fatalf("no delta from version %d to %d", known.Version, now.Version)
				default:
					whole++
				}
				if got, ok := reply.Resolve(known); !ok || jsonOf(t, got) != jsonOf(t, now) {
					t.Fatalf("from version %d:\n%s\nwant\n%s", known.Version, jsonOf(t, got), jsonOf(t, now))
				}
			}
			otherHistory := metastore.RequestAfter(previous, true)
			if otherHistory.KnownTimestamp++; metastore.ReplyTo(otherHistory, now).Changed != nil {
				t.Fatal("a version with another timestamp has got a delta")
			}
		})
		if open := gate == compat.LargeCatalogs; whole == 0 || (deltas > 0) != open || (abridged > 0) == open {
			t.Errorf("version %d has %d deltas, %d abridged replies and %d whole ones", gate, deltas, abridged, whole)
		}
	}
}

// lookups returns the results of all indexed lookups.
func lookups(s *metastore.MetaSnapshot) map[string][]any {
	const in = catalog.DefaultSchema
	found := map[string][]any{"lists": {metastore.TablesIn(s, in), metastore.ViewsIn(s, in), metastore.SequencesIn(s, in), metastore.TablesWith(s, metastore.IsLocked)}}
	for _, name := range []string{"a", "b", "c", "x", "y"} {
		table, _ := s.TableNamed(in, name)
		view, _ := s.ViewNamed(in, name)
		found[name] = []any{table, view, s.SequenceNamed(in, name), s.SchemaID(name), metastore.TablesEverNamed(s, in, name), metastore.TablesWithIndex(s, in, name+"_pkey")}
	}
	for id := range catalog.TableID(40) {
		found[fmt.Sprint(id)] = []any{
			s.Relation(id), s.TableOf(catalog.TabletID(id)), s.ReferencesTo(id), s.SequenceByID(catalog.SequenceID(id)),
			metastore.SequencesOwnedBy(s, id), metastore.ViewsOn(s, id),
		}
	}
	return found
}

func TestIndexesFindWhatWalksFind(t *testing.T) {
	randomVersions(t, compat.LargeCatalogs, func(r randomCatalog, all []*metastore.MetaSnapshot) {
		s := *oneOf(r, all[len(all)-1], oneOf(r, all...)) // Later versions must not disturb an index.
		if r.sometimes() {
			if s.Tables = slices.DeleteFunc(slices.Clone(s.Tables), func(*catalog.Table) bool { return r.sometimes() }); r.sometimes() {
				slices.Reverse(s.Tables)
			}
		}
		if r.IntN(2) == 0 {
			metastore.Index(&s, oneOf(r, all...))
		}
		plain := &metastore.MetaSnapshot{Tables: s.Tables, Hidden: s.Hidden, Retired: s.Retired, Views: s.Views, Sequences: s.Sequences, Schemas: s.Schemas, Histories: s.Histories}
		got := lookups(&s)
		for key, want := range lookups(plain) {
			if !reflect.DeepEqual(got[key], want) {
				t.Fatalf("%s in version %d: %v, want %v", key, s.Version, got[key], want)
			}
		}
		for _, retired := range s.Retired {
			if !slices.Contains(metastore.TablesOfLineage(&s, s.Lineage(retired.Table)), retired.Table) {
				t.Fatalf("table %d is missing from its lineage", retired.Table.ID)
			}
		}
	})
}

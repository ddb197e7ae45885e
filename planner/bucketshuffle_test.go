package planner

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"skein/catalog"
	"skein/planner/internal/plantest"
)

// bucketShuffles lists the bucket shuffles of a plan: the table that moves, the table that stays, and the kind of join.
func bucketShuffles(p *Plan) []string {
	var out []string
	for _, x := range p.Exchanges {
		if x.Buckets == 0 {
			continue
		}
		for _, op := range p.Fragments[x.Consumer].Operators {
			if j, ok := op.(*HashJoin); ok && j.Strategy == Repartition {
				out = append(out, fmt.Sprintf("%s after %s, %s", tablesOf(p.Fragments[x.Producer]), tablesOf(p.Fragments[x.Consumer]), j.Kind))
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func tablesOf(f *Fragment) string {
	var names []string
	for _, op := range f.Operators {
		if s, ok := op.(*TabletScan); ok {
			names = append(names, s.Table.Name)
		}
	}
	return strings.Join(names, "+")
}

func TestRowsFollowTablets(t *testing.T) {
	const small, middle, large = 60_000, 4 * plantest.MiB, 640 * plantest.MiB
	w := plantest.NewCatalog(t,
		plantest.Table{Name: "big", Columns: []string{"b1 bigint", "b2 bigint", "b3 bigint?"}, Hash: []string{"b1"}, Tablets: plantest.IDs(11, 12, 13), Rows: 9000, Bytes: large},
		plantest.Table{Name: "twin", Columns: []string{"t1 bigint", "t2 bigint"}, Hash: []string{"t1"}, Tablets: plantest.IDs(21, 22, 23), Rows: 9000, Bytes: large},
		plantest.Table{Name: "mid", Columns: []string{"m1 bigint", "m2 bigint"}, Hash: []string{"m1"}, Tablets: plantest.IDs(31, 32), Rows: 900, Bytes: middle},
		plantest.Table{Name: "tiny", Columns: []string{"s1 bigint", "s2 bigint"}, Hash: []string{"s1"}, Tablets: plantest.IDs(41, 42), Rows: 9, Bytes: small},
		plantest.Table{Name: "wide", Columns: []string{"w1 bigint", "w2 bigint"}, Hash: []string{"w1", "w2"}, Tablets: plantest.IDs(51, 52), Rows: 9000, Bytes: large},
		plantest.Table{Name: "single", Columns: []string{"u1 bigint"}, Hash: []string{"u1"}, Tablets: plantest.IDs(61), Rows: 9000, Bytes: large},
	)
	as := func(kind JoinKind, left, right string, pairs ...string) Node {
		j := plantest.Join(w.Scan(left), w.Scan(right), pairs...)
		j.Kind = kind
		return j
	}
	for _, c := range []struct {
		name string
		root Node
		want []string // the result of bucketShuffles
		meet JoinStrategy
	}{
		{"a side that would be copied", as(InnerJoin, "big", "mid", "b1", "m2"), []string{"mid after big, inner"}, Repartition},
		{"from the left", as(InnerJoin, "mid", "big", "m2", "b1"), []string{"mid after big, inner"}, Repartition},
		{"a small side is copied", as(InnerJoin, "big", "tiny", "b1", "s2"), nil, Broadcast},
		{"the smaller side stays, the larger one is too large to move", as(InnerJoin, "big", "mid", "b2", "m1"), nil, Broadcast},
		{"the larger side moves where none may be copied", as(LeftJoin, "mid", "big", "m1", "b2"), []string{"big after mid, left"}, Repartition},
		{"instead of both", as(InnerJoin, "big", "twin", "b1", "t2"), []string{"twin after big, inner"}, Repartition},
		{"all rows of both are kept", as(FullJoin, "big", "mid", "b1", "m2"), []string{"mid after big, full"}, Repartition},
		{"rows that are looked for", as(SemiJoin, "big", "twin", "b2", "t1"), []string{"big after twin, semi"}, Repartition},
		{"a mark", as(MarkJoin, "big", "mid", "b1", "m2"), []string{"mid after big, mark"}, Repartition},
		{"a mark that has to see all rows", as(MarkJoin, "mid", "big", "m1", "b3"), nil, Broadcast},
		{"all partition columns", as(InnerJoin, "twin", "wide", "t1", "w2", "t2", "w1"), []string{"wide after twin, inner"}, Repartition},
		{"some partition columns", as(LeftJoin, "wide", "big", "w1", "b2"), nil, Repartition},
		{"one tablet", as(LeftJoin, "single", "big", "u1", "b2"), nil, Repartition},
	} {
		plan := mustDistribute(t, w, c.root)
		if got := bucketShuffles(plan); !slices.Equal(got, c.want) || strategies(plan)[0] != c.meet {
			t.Errorf("%s: %q by %s, expected %q by %s\n%s", c.name, got, strategies(plan)[0], c.want, c.meet, Explain(plan))
		}
	}
}

// TestBucketShuffleKeepsPartitioning joins and groups by the keys of an earlier bucket shuffle. Only the final groups
// move again, to the gateway.
func TestBucketShuffleKeepsPartitioning(t *testing.T) {
	w := colocationWorld(t)
	w.Stats[w.Tables["x"].ID] = TableStats{Rows: 500, Bytes: 8 * plantest.MiB}
	followed := plantest.Join(w.Scan("o"), w.Scan("x"), "ok", "xv")
	for name, c := range map[string]struct {
		root Node
		want string
	}{
		"a join with a table that lies alike": {plantest.Join(followed, w.Scan("l"), "xv", "lk"),
			"scan o, source 0, source 0, repartition join build right, scan l, colocated join build left, sink"},
		"another follower": {plantest.Join(followed, w.Scan("three"), "xv", "tk"),
			"scan o, source 0, source 0, repartition join build right, source 1, source 1, source 1, repartition join build right, sink"},
		"groups": {&Aggregate{Input: followed, GroupBy: []int{plantest.Ordinal(followed, "xv")}, Calls: []AggCall{plantest.CountStar()}},
			"scan o, source 0, source 0, repartition join build right, partialaggregate, finalaggregate, sink"},
	} {
		plan := mustDistribute(t, w, c.root)
		if got := shape(plan.Fragments[0]); got != c.want {
			t.Errorf("%s: %s, expected %s\n%s", name, got, c.want, Explain(plan))
		}
	}
}

func TestBucketOwners(t *testing.T) {
	part := func(partition int, low, high uint32) *Exchange {
		return &Exchange{Kind: HashRepartitionExchange, Keys: []int{0}, Partition: partition, Buckets: 6, BucketLow: low, BucketHigh: high}
	}
	owners, err := BucketOwners([]*Exchange{part(1, 2, 3), part(0, 4, 5), part(2, 5, 6)})
	if want := []int32{0, 1, 1, 0, 0, 2}; err != nil || !slices.Equal(owners, want) {
		t.Errorf("%v, %v, expected %v", owners, err, want)
	}
	if owners, err := BucketOwners([]*Exchange{{Kind: BroadcastExchange}, {Kind: BroadcastExchange}}); owners != nil || err != nil {
		t.Errorf("a broadcast has owners %v, %v", owners, err)
	}
	spoilt := func(spoil func(x *Exchange)) *Exchange {
		x := part(1, 3, 6)
		spoil(x)
		return x
	}
	for name, x := range map[string]*Exchange{
		"a bucket twice":    part(1, 2, 6),
		"no bucket":         part(1, 4, 4),
		"beyond the space":  part(1, 3, 7),
		"another space":     spoilt(func(x *Exchange) { x.Buckets = 7 }),
		"no space":          spoilt(func(x *Exchange) { x.Buckets = 0 }),
		"too large a space": spoilt(func(x *Exchange) { x.Buckets = catalog.MaxBuckets + 1 }),
		"a broadcast":       spoilt(func(x *Exchange) { x.Kind = BroadcastExchange }),
		"no keys":           spoilt(func(x *Exchange) { x.Keys = nil }),
		"a grain":           spoilt(func(x *Exchange) { x.Grain = 1 }),
	} {
		if owners, err := BucketOwners([]*Exchange{part(0, 0, 3), x}); err == nil {
			t.Errorf("%s: %v", name, owners)
		}
	}
}

// TestBucketShuffleKeepsResults compares bucket shuffles of every join kind, some with pruned tablets, with the same
// joins of whole tables.
func TestBucketShuffleKeepsResults(t *testing.T) {
	for _, kind := range []JoinKind{InnerJoin, LeftJoin, RightJoin, FullJoin, SemiJoin, AntiJoin, MarkJoin, SingleJoin} {
		t.Run(string(kind), func(t *testing.T) {
			found := map[bool]int{} // by whether tablets were pruned
			for round := 0; round == 0 || round < 20 && (found[false] == 0 || found[true] == 0); round++ {
				rapid.Check(t, func(rt *rapid.T) {
					w, db := randomWorld(rt, t)
					root := bucketShuffleOf(rt, w, kind)
					plan := mustDistributeWith(t, w, root, Options{})
					if len(bucketShuffles(plan)) > 0 {
						found[strings.Contains(Explain(plan), "part 1/2 by tablet")]++
					}
					if got, want := canonical(evalPlan(t, plan, db)), canonical(evalNode(root, db)); got != want {
						rt.Fatalf("%s%s\nwant\n%s", Explain(plan), got, want)
					}
				})
			}
			if found[false] == 0 || found[true] == 0 {
				t.Errorf("tablets were left out of %d plans of those with followers, not of %d", found[true], found[false])
			}
		})
	}
}

// bucketShuffleOf joins two tables of randomWorld on the partition column of one, whose tablets a condition may prune.
func bucketShuffleOf(t *rapid.T, w *plantest.Catalog, kind JoinKind) Node {
	scan := w.Scan("a")
	if rapid.Bool().Draw(t, "some tablets") {
		list := &InList{Arg: plantest.Col(scan, "a1")}
		for _, v := range rapid.SliceOfNDistinct(rapid.IntRange(0, 4), 2, 3, rapid.ID).Draw(t, "keys") {
			list.List = append(list.List, plantest.Lit(v))
		}
		scan.Filter = list
	}
	other := w.Scan(rapid.SampledFrom([]string{"b", "c"}).Draw(t, "other"))
	columns := integerColumns(other)
	key := rapid.SampledFrom(columns[1:]).Draw(t, "key")
	j := &Join{Kind: kind, Left: scan, Right: other, On: []JoinKey{{Left: 0, Right: key, NullSafe: rapid.Bool().Draw(t, "null safe")}}}
	if kind == SingleJoin {
		j.Right = &Aggregate{Input: other, GroupBy: []int{key}, Calls: []AggCall{plantest.CountStar()}}
		j.On[0].Right = 0
	} else if rapid.Bool().Draw(t, "other way round") {
		j.Left, j.Right = j.Right, j.Left
		j.On[0].Left, j.On[0].Right = key, 0
	}
	return j
}

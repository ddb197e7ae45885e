package lakescan_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/parallel"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/files/lake"
	"skein/internal/files/lake/laketest"
	"skein/internal/files/lakescan"
	"skein/internal/files/store"
	"skein/planner"
	"skein/sqlstate"
)

const randomFiles, randomRows, randomGroupRows = 8, 4000, 1000

// randomTable has random deletes. The column n numbers the rows of all its files.
type randomTable struct {
	*testing.T
	store    *store.Store
	snapshot *lake.Snapshot
	deleted  map[int64]bool
}

func newRandomTable(t *testing.T, random *rand.Rand, byPosition, byKey bool) *randomTable {
	s, dir := laketest.Store(t)
	r := &randomTable{t, s, &lake.Snapshot{ByID: true, Fields: fields}, map[int64]bool{}}
	write := func(rows []string, columns []arrow.Field) lake.File {
		return laketest.WriteParquet(t, fmt.Sprint(dir, "/", random.Uint64()), "[{"+strings.Join(rows, "},{")+"}]", randomGroupRows, columns...)
	}
	// keys returns the JSON of a row's key in each set. One in skew values is NULL, and as many are 0.
	sets := [][]int32{{2}, {4}, {4, 2}}
	keys := func(skew int) []string {
		value := func(format string) string {
			n := random.IntN(skew)
			if n == 1 {
				return "null"
			}
			return fmt.Sprintf(format, min(n, 1)*random.IntN(20_000))
		}
		s, x := `"s": `+value(`"%d"`), `"p": {"x": `+value("%d")+"}"
		return []string{s, x, s + "," + x}
	}
	position := func(file, row int) string { return fmt.Sprintf(`"file_path": "f%d", "pos": %d`, file, row) }
	holders := map[string][]int32{} // the delete files that have a row
	for d := range int32(randomFiles) {
		set, skew := random.IntN(3), []int{3, 1 << 30, 1 << 30}[random.IntN(3)]
		var equal, listed []string
		for range randomRows {
			equal, listed = append(equal, keys(skew)[set]), append(listed, position(random.IntN(randomFiles+1), random.IntN(randomRows)))
		}
		for _, row := range slices.Concat(equal, listed) {
			holders[row] = slices.Compact(append(holders[row], d))
		}
		r.snapshot.Equalities = append(r.snapshot.Equalities, lake.Equality{File: write(equal, stored), IDs: sets[set]})
		r.snapshot.Positions = append(r.snapshot.Positions, write(listed, positions))
	}
	partitionFiles := randomFiles >> random.IntN(2)
	later := func(file int, wanted bool) (some []int32) { // with gaps, as bounds leave them
		for d := file; wanted && d/partitionFiles == file/partitionFiles; d++ {
			if random.IntN(5) > 0 {
				some = append(some, int32(d))
			}
		}
		return some
	}
	for f := range randomFiles {
		listed, equal := later(f, byPosition), later(f, byKey)
		var rows []string
		for row := range randomRows {
			n, k := int64(f*randomRows+row), keys(5)
			rows = append(rows, fmt.Sprintf(`"n": %d, %s`, n, k[2]))
			r.deleted[n] = slices.ContainsFunc(holders[position(f, row)], func(d int32) bool { return slices.Contains(listed, d) }) ||
				slices.ContainsFunc(slices.Concat(holders[k[0]], holders[k[1]], holders[k[2]]), func(d int32) bool { return slices.Contains(equal, d) })
		}
		r.snapshot.Files = append(r.snapshot.Files, lake.DataFile{File: write(rows, stored), Rows: randomRows,
			Deletes: lake.Deletes{Path: fmt.Sprint("f", f), Positions: lake.RunsOf(listed...), Equalities: lake.RunsOf(equal...)}})
	}
	return r
}

// plan returns the files in a random form with random row groups, and their live rows.
func (r *randomTable) plan(random *rand.Rand, footers bool) (_ []planner.File, live []int64) {
	table, err := lakescan.NewTable(r.snapshot, nil)
	if err != nil {
		r.Fatal(err)
	}
	plan, err := table.Plan(r.Context(), r.store, r.snapshot, func(*lake.DataFile) bool { return footers })
	if err != nil {
		r.Fatal(err)
	}
	for i := range plan.Files {
		f := &plan.Files[i]
		rows := randomRows / len(f.Parts)
		f.Parts = slices.DeleteFunc(f.Parts, func(planner.FilePart) bool { return footers && random.IntN(3) == 0 })
		for _, part := range f.Parts {
			for row := range rows {
				if n := int64(i*randomRows + part.Index*rows + row); !r.deleted[n] {
					live = append(live, n)
				}
			}
		}
	}
	plan.Files[0].Layout = slices.Concat(plan.Header, plan.Files[0].Layout)
	return plan.Files, live
}

func (r *randomTable) env(limit int64) *operator.Env {
	return &operator.Env{Budget: mem.NewBudget("query", limit, nil), SpillDir: r.TempDir(), Spilled: new(atomic.Int64)}
}

// read returns the column n of files, which it reads concurrently. It checks that all memory and disk space is returned.
func (r *randomTable) read(ctx context.Context, files []planner.File, env *operator.Env) ([]int64, error) {
	scanner, err := lakescan.NewScanner(r.store, files, nil)
	if err != nil {
		r.Fatal(err)
	}
	env = env.Shared()
	scanner.SpillWith(env)
	values, others := make([][]int64, len(files)), env.Budget.Used()
	err = parallel.Each(len(files), len(files), func(i int) error {
		o := lakescan.ReadOptions{Columns: []int{0}}
		for _, part := range files[i].Parts {
			o.Parts = append(o.Parts, part.Index)
		}
		if i%2 == 0 {
			_ = scanner.File(i).Prefetch(ctx, o) // Read must report its error.
		}
		rows, err := scanner.File(i).Read(ctx, o)
		if err != nil {
			return err
		}
		defer rows.Close()
		b, err := rows.Next()
		for ; b != nil; b, err = rows.Next() {
			values[i] = append(values[i], columnar.Values[int64](b.Cols[0])[:b.Len]...)
		}
		return err
	})
	if kept := env.Budget.Used() - others; kept > mem.Limit(env.Budget)/3+32<<10 { // with the buffer of one file
		r.Errorf("the deletes keep %d of %d bytes", kept, mem.Limit(env.Budget))
	}
	if scanner.Close(); env.Budget.Used() != others || operator.SpillSpace(env).Used() != 0 {
		r.Errorf("%d bytes of memory and %d on disk remain", env.Budget.Used()-others, operator.SpillSpace(env).Used())
	}
	return slices.Concat(values...), err
}

func TestSpilledDeletesRemoveTheSameRows(t *testing.T) {
	for seed := range uint64(6) {
		random := rand.New(rand.NewPCG(seed, 1))
		byKey := seed%3 != 1
		r := newRandomTable(t, random, seed%3 != 0, byKey)
		for i, c := range []struct {
			limit, taken int64
			spills       bool
		}{{1 << 30, 0, false}, {1 << 20, 0, byKey}, {1 << 20, 1 << 20, true}, {4 << 20, 4 << 20, true}} {
			env := r.env(c.limit)
			mem.Charge(env.Budget.Account("another operator"), c.taken)
			if !byKey && i == 1 { // Only some of the bitmaps fit.
				env, c.spills = r.env(48<<10), true
			}
			files, want := r.plan(random, (int(seed)+i)%2 == 0)
			got, err := r.read(t.Context(), files, env)
			if err != nil || !slices.Equal(got, want) || c.spills != (env.Spilled.Load() > 0) {
				t.Errorf("seed %d, %+v: got %d rows and %v, want %d; %d bytes have spilled", seed, c, len(got), err, len(want), env.Spilled.Load())
			}
		}
	}
}

func TestSpillingDeletesIsInterrupted(t *testing.T) {
	random := rand.New(rand.NewPCG(7, 1))
	r := newRandomTable(t, random, true, true)
	files, _ := r.plan(random, false)
	for _, bytes := range []int64{1, 20_000, 150_000} {
		env := r.env(1 << 20)
		mem.LimitSpill(env.Budget, bytes)
		if _, err := r.read(t.Context(), files, env); sqlstate.CodeOf(err) != sqlstate.DiskFull {
			t.Errorf("a quota of %d bytes: %v", bytes, err)
		}

		env = r.env(1 << 20)
		ctx, cancel := context.WithCancel(t.Context())
		mem.OnGrowth(env.Budget, func() {
			if env.Spilled.Load() >= bytes {
				cancel()
			}
		})
		if _, err := r.read(ctx, files, env); !errors.Is(err, context.Canceled) && sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
			t.Errorf("a cancel after %d bytes: %v", bytes, err)
		}
		cancel()
	}
}

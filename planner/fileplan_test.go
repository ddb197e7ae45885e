package planner

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"skein/catalog"
	"skein/planner/internal/plantest"
)

// fileScan reads four files of three row groups. A filter keeps the row groups in keep.
func fileScan(keep ...int) *Scan {
	set := &FileSet{Source: "read_parquet('/d')", RowGroups: true, Stats: TableStats{Rows: 12_000_000}, Notices: []string{"a remark"}}
	for i := range 4 {
		f := File{URL: fmt.Sprintf("/d/%d", i)}
		for k := range 3 {
			f.Parts = append(f.Parts, FilePart{Index: k, Rows: 1_000_000, Bytes: 1 << 20})
		}
		set.Files = append(set.Files, f)
	}
	set.MayMatch = func(_ []int, filter Expr) []bool {
		may := make([]bool, 12)
		for i := range may {
			may[i] = filter == nil || slices.Contains(keep, i)
		}
		return may
	}
	columns := []catalog.Column{{Name: "key", Type: catalog.BigInt}, {Name: "n", Type: catalog.BigInt}, {Name: "unused", Type: catalog.Text}}
	return &Scan{Table: &catalog.Table{Name: "read_parquet", Columns: columns}, Projection: []int{0, 1, 2}, Files: set}
}

func fileQueries(w *plantest.Catalog) map[string]Node {
	count := func(n Node) Node { return &Aggregate{Input: n, Calls: []AggCall{plantest.CountStar()}} }
	filtered := func(s *Scan) Node {
		return count(plantest.Where(s, plantest.Call(">", plantest.Col(s, "n"), plantest.Lit(7))))
	}
	return map[string]Node{
		"files":        filtered(fileScan(1, 2, 3, 4, 5, 11)),
		"files-pruned": filtered(fileScan()),
		"files-join":   count(plantest.Join(fileScan(), w.Scan("orders", "o_orderkey"), "key", "o_orderkey")),
		// Scans of different files are no common subplan, although their tables are equal.
		"files-union": &Union{Branches: []Node{filtered(fileScan(0)), filtered(fileScan(0, 11))}},
	}
}

func TestDivideFilesKeepsEveryPartAndBalancesBytes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	list := func(files []File) (parts []string, bytes, largest int64) {
		for _, f := range files {
			for _, p := range f.Parts {
				parts, bytes, largest = append(parts, fmt.Sprint(f.URL, p)), bytes+max(p.Bytes, 1), max(largest, p.Bytes, 1)
			}
		}
		return parts, bytes, largest
	}
	for round := range 4000 {
		files, workers := make([]File, random.IntN(8)), 1+random.IntN(5)
		for i := range files {
			files[i].URL = fmt.Sprint(i)
			for k := range 1 + random.IntN(6) {
				files[i].Parts = append(files[i].Parts, FilePart{Index: k, Bytes: random.Int64N(1 << random.IntN(20))})
			}
		}
		want, total, largest := list(files)
		set, load := &FileSet{}, total/int64(workers)
		if round%2 == 0 {
			set.Snapshot, load = "a table", int64(maxLoad*float64(load))
		}
		shares, _ := fileShares(set, files, workers)
		got, _, _ := list(slices.Concat(shares...))
		if set.Snapshot != "" {
			slices.Sort(got)
		}
		if !slices.Equal(got, want) || len(shares) < 1 || len(shares) > workers {
			t.Fatalf("%d workers get %v of %v", workers, shares, files)
		}
		for _, share := range shares {
			if _, bytes, _ := list(share); bytes > load+largest+1 {
				t.Fatalf("one of %d workers gets %d of %d bytes", workers, bytes, total)
			}
		}
	}
}

func TestFilesOfTablesKeepTheirSlots(t *testing.T) {
	var files []File
	for i := range 1200 {
		files = append(files, File{URL: fmt.Sprintf("s3://b/t/%d.parquet", i), Parts: []FilePart{{Bytes: 100}}})
	}
	slots := func(files []File, workers int) map[string]int {
		of := map[string]int{}
		for slot, share := range assignFiles(files, workers) {
			for _, f := range share {
				of[f.URL] = slot
			}
		}
		return of
	}
	before := slots(files[:1000], 4)
	for change, after := range map[string]map[string]int{"a commit": slots(files, 4), "a filter": slots(files[700:1000], 4), "a new worker": slots(files[:1000], 5)} {
		moved := 0
		for url, slot := range after {
			if old, ok := before[url]; ok && slot != old && slot != 4 {
				moved++
			}
		}
		if moved > len(after)/20 {
			t.Errorf("%s moves %d of %d files among the old slots", change, moved, len(after))
		}
	}
}

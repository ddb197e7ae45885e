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
	for range 2000 {
		files, workers := make([]File, random.IntN(8)), 1+random.IntN(5)
		for i := range files {
			files[i].URL = fmt.Sprint(i)
			for k := range 1 + random.IntN(6) {
				files[i].Parts = append(files[i].Parts, FilePart{Index: k, Bytes: random.Int64N(1 << random.IntN(20))})
			}
		}
		want, total, largest := list(files)
		shares := divideFiles(files, workers)
		if got, _, _ := list(slices.Concat(shares...)); !slices.Equal(got, want) || len(shares) < 1 || len(shares) > workers {
			t.Fatalf("%d workers get %v of %v", workers, shares, files)
		}
		for _, share := range shares {
			if _, bytes, _ := list(share); bytes > total/int64(workers)+largest+1 {
				t.Fatalf("one of %d workers gets %d of %d bytes", workers, bytes, total)
			}
		}
	}
}

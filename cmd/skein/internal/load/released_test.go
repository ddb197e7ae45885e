package load

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/cmd/skein/internal/progress"
	"skein/internal/cli/client"
	"skein/internal/files/lakescan"
	"skein/internal/files/reader"
)

// capturedIn is where testdata/inputs lay when the releases wrote their journals. Each ran
// `skein load INPUT --table t --journal FILE --workers 1 --batch-rows 2` until a check refused the id 8 or above.
const capturedIn = "/tmp/journals"

func TestJournalsOfReleasesGoOn(t *testing.T) {
	dir := t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS("testdata/inputs")))
	for _, release := range []string{"0.3", "0.4", "0.5", "0.6"} {
		for name, ids := range map[string]string{ // The bar follows the stored ones.
			"equalities":   "0 3 4 5 | 6 8 9 10 12 13 14",
			"positions":    "0 3 6 7 | 9 12 13 14",
			"vectors":      "1 3 4 5 | 7 8 9 10 11 12 13",
			"delta":        "0 2 4 5 6 7 | 8 9 10 11 12 13 14",
			"rows.csv":     "0 1 2 3 4 5 6 7 | 8 9 10 11 12 13 14",
			"rows.jsonl":   "0 1 2 3 4 5 6 7 | 8 9 10 11 12 13 14",
			"rows.parquet": "0 1 2 3 4 5 6 7 | 8 9 10 11 12 13 14",
		} {
			t.Run(release+"/"+name, func(t *testing.T) {
				l := releasedLoad(t, release, dir, name)
				check(t, l.openJournal(t.Context()))
				defer l.journal.close()
				check(t, l.inspect(t.Context(), reader.Options{}))
				rows, err := l.open(t.Context())
				check(t, err)
				defer rows.Release()
				var got []string
				for rows.Next() {
					for _, id := range rows.RecordBatch().Column(0).(*array.Int64).Int64Values() {
						if got = append(got, fmt.Sprint(id)); int64(len(got)) == l.journal.storedRows() {
							got = append(got, "|")
						}
					}
				}
				if check(t, rows.Err()); strings.Join(got, " ") != ids {
					t.Errorf("got the ids %s, want %s", got, ids)
				}
			})
		}
	}
}

func TestJournalOfAReleaseRefusesAnotherSnapshot(t *testing.T) {
	dir := t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS("testdata/inputs")))
	l := releasedLoad(t, "0.3", dir, "equalities")
	other := releasedLoad(t, "0.3", dir, "positions").inputs.snapshot
	l.inputs.snapshot.content, l.inputs.snapshot.plan = other.content, other.plan
	if err := l.openJournal(t.Context()); !strings.Contains(fmt.Sprint(err), "another load") {
		t.Errorf("got %v", err)
	}
}

// releasedLoad returns a load of an input in dir, with the journal that a release would have written there.
func releasedLoad(t *testing.T, release, dir, name string) *loader {
	text, err := os.ReadFile(filepath.Join("testdata", release, name+".journal"))
	check(t, err)
	journal, path := strings.ReplaceAll(string(text), capturedIn, dir), filepath.Join(dir, name)
	var first journalEntry
	check(t, json.NewDecoder(strings.NewReader(journal)).Decode(&first))
	l := &loader{Options: &Options{Paths: []string{path}, Table: "t", OnConflict: client.FailOnConflict, Workers: 1, BatchRows: 2, Journal: filepath.Join(t.TempDir(), "journal")}}
	if format := l.tableFormat(); format == "" {
		check(t, os.Chtimes(path, first.Load.Modified, first.Load.Modified))
		l.inputs, err = findInputs(t.Context(), l.Paths, nil)
		check(t, err)
	} else {
		l.inputs, err = tableInputs(t.Context(), format, path, nil)
		check(t, err)
		plan := l.inputs.snapshot.plan
		if release == "0.3" {
			plan, err = lakescan.PlanOfRelease03(t.Context(), l.inputs.snapshot.store, l.inputs.snapshot.content)
			check(t, err)
		}
		var description strings.Builder
		describePlan(&description, plan)
		if got := fmt.Sprintf("%x", sha256.Sum256([]byte(strings.ReplaceAll(description.String(), dir, capturedIn)))); got != first.Load.MoreFiles {
			t.Fatalf("the release has another digest than that of %s", &description)
		}
		journal = strings.Replace(journal, first.Load.MoreFiles, planDigest(plan), 1)
	}
	check(t, os.WriteFile(l.Journal, []byte(journal), 0o600))
	l.target.appends, l.bar = true, progress.Start(io.Discard, name, l.inputs.progress)
	t.Cleanup(l.bar.Stop)
	return l
}

func check(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

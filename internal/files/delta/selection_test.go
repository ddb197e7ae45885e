package delta

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"skein/internal/files/lake"
	"skein/internal/files/s3test"
	"skein/internal/files/store"
	"skein/sqlstate"
)

func TestLargeTableWithLongLog(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	bucket := s3test.Start(t)
	s, err := store.New(store.Config{Roots: []string{"s3://" + s3test.Bucket}, S3: bucket.Config()})
	check(err)
	defer s.Close()
	put := func(version int, suffix string, actions ...string) {
		bucket.Put(fmt.Sprintf("t/_delta_log/%020d.%s", version, suffix), []byte(strings.Join(actions, "\n")))
	}
	addTo := func(file, partition int) string {
		return fmt.Sprintf(`{"add": {"path": "%d", "partitionValues": {"n": "%d"}}}`, file, partition)
	}
	const files, commits = lake.MaxFiles + 10, 5000
	state := []string{allVector, strings.Replace(metaData("long"), `"format"`, `"partitionColumns": ["n"], "format"`, 1)}
	for i := range files {
		state = append(state, addTo(i, i/3))
	}
	for version := range commits {
		put(version, "json", "{}")
	}
	put(commits, "checkpoint.80a083e8-7026-4e79-81be-64bd76c43a11.json", state...)
	bucket.Put("t/_delta_log/_last_checkpoint", fmt.Appendf(nil, `{"version": %d}`, commits))

	cache := lake.NewCache(64 << 20)
	expect := func(live int, want ...string) *lake.Snapshot {
		t.Helper()
		table, err := Open(t.Context(), s, lake.Request{Path: "t", Cache: cache})
		check(err)
		snapshot, err := table.Load(t.Context())
		check(err)
		selected, err := snapshot.Select(t.Context(), lake.Selection{Filter: func(files []lake.DataFile) (keep []bool) {
			for _, f := range files {
				keep = append(keep, f.Constants[1] == int64(1000))
			}
			return keep
		}})
		check(err)
		var got []string
		for _, f := range selected.Files {
			got = append(got, path.Base(f.URL))
		}
		if !slices.Equal(got, want) || selected.Skipped != live-len(want) {
			t.Errorf("got %v and %d skipped files, want %v of %d", got, selected.Skipped, want, live)
		}
		if requests := fmt.Sprint(bucket.Requests()); strings.Count(requests, "list-type") > 2 || strings.Count(requests, ".json?") != 1 {
			t.Errorf("got %s, want a short listing and one new file", requests)
		}
		return snapshot
	}
	expect(files, "3000", "3001", "3002")
	put(commits+1, "json", remove("3000"), remove("9"), addTo(3001, 0), addTo(7, 1000))
	if _, err := expect(files-2, "3002", "7").Select(t.Context(), lake.Selection{}); sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
		t.Errorf("got %v for all files", err)
	}
}

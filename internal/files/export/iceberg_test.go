package export

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/files/iceberg"
	"skein/internal/files/lake"
	"skein/internal/files/lake/laketest"
	"skein/internal/files/s3test"
	"skein/internal/files/store"
	"skein/planner"
	"skein/sqlstate"
)

// icebergTable is the table t in the first root of a store.
type icebergTable struct {
	*testing.T
	files *store.Store
	to    iceberg.Target // without its folder
	// restarts makes the fragment run twice. The first report is lost.
	restarts bool
}

func onS3(t *testing.T) (icebergTable, *s3test.Server) {
	server := s3test.Start(t)
	server.PageSize = 1000
	config := server.Config()
	config.Timeout = 1e9 // shortens the pauses between attempts
	files, err := store.New(store.Config{Roots: []string{"s3://" + s3test.Bucket}, S3: config})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(files.Close)
	return icebergTable{T: t, files: files}, server
}

// add appends the numbers 1 to n as a column of a name. meanwhile runs before the commit.
func (t icebergTable) add(ctx context.Context, name string, n int64, meanwhile func()) error {
	rows := &planner.Scan{Table: &catalog.Table{Columns: []catalog.Column{{Name: name, Type: catalog.BigInt}}}, Projection: []int{0}}
	t.to.Folder = "t/"
	job, _, err := BeginIceberg(ctx, t.files, t.to, planner.FileWrite{Schema: rows.Schema(), Format: planner.FileFormat{Name: "iceberg"}}, rows)
	if err != nil {
		return err
	}
	defer job.Close(ctx)
	fragment := func() (*columnar.Batch, error) {
		op, err := Writer(t.files, "the test", 1)(&countdown{n, func() {}}, job.Plan, &operator.Env{Budget: mem.NewBudget("test", 1<<30, nil)})
		if err != nil {
			return nil, err
		}
		defer op.Close()
		return op.Next(ctx)
	}
	report, err := fragment()
	if t.restarts && err == nil {
		report, err = fragment()
	}
	if report != nil {
		err = job.Record(report)
	}
	if err != nil {
		return err
	}
	if meanwhile != nil {
		meanwhile()
	}
	_, err = job.Commit(ctx)
	return err
}

func (t icebergTable) adds(n int64, meanwhile func(), want sqlstate.Code) {
	t.Helper()
	if err := t.add(t.Context(), "n", n, meanwhile); (err == nil) != (want == "") || err != nil && sqlstate.CodeOf(err) != want {
		t.Fatalf("got %v, want %q", err, want)
	}
}

func (t icebergTable) has(want string) {
	t.Helper()
	table, err := iceberg.Open(t.Context(), t.files, lake.Request{Path: "t"})
	if err != nil {
		t.Fatal(err)
	}
	snapshot, err := table.Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(laketest.Rows(t, t.files, snapshot), ""); got != want {
		t.Errorf("got the rows %s, want %s", got, want)
	}
}

func TestIcebergConcurrentWriters(t *testing.T) {
	local, _ := laketest.Store(t)
	remote, _ := onS3(t)
	for _, table := range []icebergTable{{T: t, files: local}, remote} {
		const writers = 6
		var group errgroup.Group
		for range writers {
			group.Go(func() error { return table.add(t.Context(), "n", 2, nil) })
		}
		if err := group.Wait(); err != nil {
			t.Fatal(err)
		}
		table.has(strings.Repeat("1", writers) + strings.Repeat("2", writers))
		all, _ := table.files.ListFolder(t.Context(), "t", "**", nil)
		if want := 4*writers + 1; len(all) != want { // data, manifest, list and metadata, and the hint
			t.Errorf("got %d files, want %d: %v", len(all), want, all)
		}
	}
}

func TestIcebergCreatedMeanwhile(t *testing.T) {
	files, _ := laketest.Store(t)
	table := icebergTable{T: t, files: files}
	table.adds(2, func() {
		if err := table.add(t.Context(), "other", 1, nil); err != nil {
			t.Error(err)
		}
	}, sqlstate.SerializationFailure)
	table.has("1")
}

func TestIcebergCommitFailures(t *testing.T) {
	table, server := onS3(t)
	table.adds(0, nil, "")
	table.has("")
	table.adds(1, nil, "")
	before := server.Keys()
	unchanged := func() {
		t.Helper()
		if server.Inject(nil); !slices.Equal(server.Keys(), before) {
			t.Errorf("got the files %v, want %v", server.Keys(), before)
		}
	}
	onPut := func(suffix string, fault func(*http.Request) int) {
		server.Inject(func(r *http.Request) (f s3test.Fault) {
			if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, suffix) {
				f.Status = fault(r)
			}
			return f
		})
	}
	for _, suffix := range []string{".parquet", "-m0.avro", ".metadata.json"} {
		onPut(suffix, func(*http.Request) int { return http.StatusForbidden })
		table.adds(2, nil, sqlstate.InsufficientPrivilege)
		unchanged()
	}

	onPut("", func(r *http.Request) int { r.Header.Del("If-None-Match"); return 0 })
	table.adds(2, nil, sqlstate.FeatureNotSupported)
	unchanged()

	ctx, cancel := context.WithCancel(t.Context())
	onPut("-m0.avro", func(*http.Request) int { cancel(); return 0 })
	if err := table.add(ctx, "n", 2, nil); err == nil {
		t.Error("a cancelled statement has succeeded")
	}
	unchanged()

	// The store applies the commit, but its answer is lost, and the statement is cancelled.
	ctx, cancel = context.WithCancel(t.Context())
	onPut(".metadata.json", func(r *http.Request) int {
		if cancel(); server.Get("t/metadata/v3.metadata.json") != nil {
			return 0
		}
		data, _ := io.ReadAll(r.Body)
		server.Put("t/metadata/v3.metadata.json", data)
		return http.StatusInternalServerError
	})
	if err := table.add(ctx, "n", 2, nil); err != nil {
		t.Fatal(err)
	}
	table.has("112")

	// The store applies the commit after the statement has failed.
	var late []byte
	onPut(".metadata.json", func(r *http.Request) int { late, _ = io.ReadAll(r.Body); return http.StatusInternalServerError })
	table.adds(3, nil, sqlstate.UnknownTxnOutcome)
	table.has("112")
	server.Put("t/metadata/v4.metadata.json", late)
	table.has("111223")

	onPut("version-hint.text", func(*http.Request) int { return http.StatusForbidden })
	table.adds(1, nil, "")
	table.has("1111223")
}

func TestIcebergRefusesTables(t *testing.T) {
	table, server := onS3(t)
	server.Put("t/rows.csv", []byte("1"))
	table.adds(1, nil, sqlstate.DuplicateFile)
	table.files.Remove(t.Context(), "t/rows.csv")
	table.adds(1, nil, "")
	first := server.Get("t/metadata/v1.metadata.json")
	for message, c := range map[string]struct{ name, old, new string }{
		"a catalog owns":        {name: "00002-a"},
		"compressed":            {name: "v2.gz"},
		"format version 3":      {"v2", `"format-version":2`, `"format-version":3`},
		"moved":                 {"v2", `"s3://bucket/t"`, `"s3://bucket/u"`},
		"write.data.path":       {"v2", `"properties":{}`, `"properties":{"write.data.path":"x"}`},
		"zorder partitions":     {"v2", `"spec-id":0,"fields":[]`, `"spec-id":0,"fields":[{"source-id":1,"transform":"zorder"}]`},
		"Iceberg type fixed[8]": {"v2", `"long"`, `"fixed[8]"`},
	} {
		key := "t/metadata/" + c.name + ".metadata.json"
		server.Put(key, bytes.Replace(first, []byte(c.old), []byte(c.new), 1))
		if err := table.add(t.Context(), "n", 1, nil); sqlstate.CodeOf(err) != sqlstate.FeatureNotSupported || !strings.Contains(fmt.Sprint(err), message) {
			t.Errorf("got %v, want %q", err, message)
		}
		table.files.Remove(t.Context(), key)
	}
	table.has("1")
}

func TestIcebergRemovesTheFilesOfALostFragment(t *testing.T) {
	table, server := onS3(t)
	table.restarts = true
	table.adds(2, nil, "")
	table.has("12")
	if keys := server.Keys(); len(keys) != 5 { // data, manifest, list, metadata and hint
		t.Errorf("got the files %v", keys)
	}
}

func TestIcebergInAStoreThatRefusesRequests(t *testing.T) {
	for _, refused := range [][]string{{"DELETE"}, {"COPY"}, {"DELETE", "COPY"}} {
		table, server := onS3(t)
		table.restarts = true
		server.Inject(func(r *http.Request) (f s3test.Fault) {
			if slices.Contains(refused, r.Method) || r.Header.Get("X-Amz-Copy-Source") != "" && slices.Contains(refused, "COPY") {
				f.Status = http.StatusMethodNotAllowed
			}
			return f
		})
		table.adds(2, nil, "")
		table.adds(1, nil, "")
		table.has("112")
		if keys := server.Keys(); strings.Contains(fmt.Sprint(keys), ".skein-") {
			t.Errorf("got the files %v", keys)
		}
	}
}

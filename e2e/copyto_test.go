package e2e

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/parquet/file"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/files/s3test"
	"skein/internal/testing/testtier"
)

// copier runs COPY TO and looks at the files that it leaves.
type copier struct {
	*testing.T
	c *client.Client
	// all returns the content of every file beneath the first root, hidden ones included.
	all func() map[string]string
}

func localFiles(t *testing.T, root string) func() map[string]string {
	return func() map[string]string {
		files := map[string]string{}
		err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
			if err == nil && d.Type().IsRegular() {
				data, _ := os.ReadFile(name) // a hidden file may just have been removed
				files[name[len(root)+1:]] = string(data)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return files
	}
}

func (c copier) copies(statement string, want int64) {
	c.Helper()
	if got, err := c.c.Exec(harness.Context(c.T), "COPY "+statement); err != nil || got != want {
		c.Fatalf("COPY %s: %d rows, want %d: %v", statement, got, want, err)
	}
}

// fails checks the error of a statement, and that the files end up as they were.
func (c copier) fails(statement, code, text string) {
	c.Helper()
	before := c.all()
	_, err := c.c.Exec(harness.Context(c.T), "COPY "+statement)
	if err == nil || harness.SQLState(err) != code || !strings.Contains(err.Error(), text) {
		c.Errorf("COPY %s: %v, want %s with %q", statement, err, code, text)
	}
	c.await(before)
}

func (c copier) await(want map[string]string) {
	c.Helper()
	harness.Eventually(c.T, "the files are as before", func(context.Context) error {
		if got := c.all(); !maps.Equal(got, want) {
			return fmt.Errorf("%q, were %q", slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)))
		}
		return nil
	})
}

var partID = regexp.MustCompile(`-[0-9a-f]{12}\.`)

// has checks the files whose names start with a prefix, as "name: content" in order.
func (c copier) has(prefix string, want ...string) {
	c.Helper()
	var got []string
	for name, content := range c.all() {
		if strings.HasPrefix(name, prefix) {
			got = append(got, partID.ReplaceAllString(name, ".")+": "+content)
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		c.Errorf("got  %q\nwant %q", got, want)
	}
}

// hasSeries checks that the visible CSV files of a folder have each of 1 to n once, and
// returns their number.
func (c copier) hasSeries(folder string, n int) (files int) {
	c.Helper()
	var ids []int
	for name, content := range c.all() {
		if strings.HasPrefix(name, folder) && !strings.Contains(name, "/.") {
			files++
			for _, line := range strings.Fields(content)[1:] {
				id, _ := strconv.Atoi(line)
				ids = append(ids, id)
			}
		}
	}
	if slices.Sort(ids); len(ids) != n || len(slices.Compact(ids)) != n || ids[0] != 1 || ids[n-1] != n {
		c.Errorf("%s has %d rows that are not 1 to %d", folder, len(ids), n)
	}
	return files
}

// createSeries creates the table series with the ids 1 to 9000 in three tablets.
func (c copier) createSeries() {
	harness.MustCreate(c.T, c.c, "CREATE TABLE series (id INT PRIMARY KEY) WITH (tablets = 3)")
	harness.MustExec(c.T, c.c, "INSERT INTO series SELECT generate_series(1, 9000)")
}

// writesFolders checks the rules for folders on the table series.
func (c copier) writesFolders() {
	c.copies("series TO 'parts/' (FORMAT csv)", 9000)
	if n := c.hasSeries("parts/", 9000); n != 3 {
		c.Errorf("three tablets wrote %d files", n)
	}
	c.fails("series TO 'parts/'", "58P02", "OVERWRITE or APPEND")
	c.fails("(SELECT id + 0 / (id - 9000) FROM series) TO 'parts/' (OVERWRITE)", "22012", "division by zero")
	c.copies("(SELECT id FROM series WHERE id <= 100) TO 'parts/' (FORMAT csv, OVERWRITE)", 100)
	c.copies("(SELECT id FROM series WHERE id > 100) TO 'parts/' (FORMAT csv, APPEND)", 8900)
	c.hasSeries("parts/", 9000)
	c.copies("(SELECT 1) TO 'parts/mine.csv'", 1)
	c.fails("series TO 'parts/' (OVERWRITE)", "58P02", "mine.csv")

	c.copies("(SELECT id % 2 AS odd, id FROM series) TO 'hive' (FORMAT csv, PARTITION_BY odd)", 9000)
	if n := c.hasSeries("hive/odd=", 9000); n != 6 {
		c.Errorf("three tablets wrote %d files for two partitions", n)
	}
	c.copies("(SELECT id, id % 2 AS odd FROM series WHERE id < 6 ORDER BY id DESC) TO 'sorted' (FORMAT csv, PARTITION_BY odd)", 5)
	c.has("sorted/", "sorted/odd=0/part-00000.csv: id\n4\n2\n", "sorted/odd=1/part-00001.csv: id\n5\n3\n1\n")
	c.copies("(SELECT id FROM series WHERE id < 0) TO 'empty.csv/'", 0)
	c.has("empty", "empty.csv/part-00000.csv: id\n")
	for name := range c.all() {
		if strings.Contains(name, ".skein") {
			c.Errorf("%s is left", name)
		}
	}
}

func TestCopyTo(t *testing.T) {
	t.Parallel()
	top := t.TempDir()
	root := filepath.Join(top, "root")
	if err := os.Mkdir(root, 0o777); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(top, filepath.Join(root, "link")); err != nil {
		t.Fatal(err)
	}
	c := copier{t, harness.Dial(t, harness.StartDev(t, t.TempDir(), "--file-roots", root).Flight), localFiles(t, root)}
	c.createSeries()
	harness.MustExec(t, c.c, `CREATE TABLE t (a INT, "B" TEXT, twice INT GENERATED ALWAYS AS (a * 2) STORED)`)
	harness.MustExec(t, c.c, "INSERT INTO t VALUES (1, 'x;y'), (2, NULL), (3, '')")

	for statement, want := range map[string]string{
		"t TO 'one.csv'":                      "a,B\n1,x;y\n2,\n3,\"\"\n",
		`t (twice, "B") TO 'one.tsv'`:         "twice\tB\n2\tx;y\n4\t\n6\t\"\"\n",
		"t (a) TO 'one.jsonl'":                "{\"a\":1}\n{\"a\":2}\n{\"a\":3}\n",
		"t (a) TO 'one.csv' (FORMAT json)":    "{\"a\":1}\n{\"a\":2}\n{\"a\":3}\n",
		"t (a) TO 'one.txt' WITH CSV HEADER":  "a\n1\n2\n3\n",
		"t (a) TO '" + root + "/new/one.csv'": "a\n1\n2\n3\n",
		"t TO 'one.csv' (HEADER false, DELIMITER ';', NULL 'NA', ENCODING 'UTF8')": "1;\"x;y\"\n2;NA\n3;\"\"\n",
		"(SELECT id FROM series ORDER BY id DESC LIMIT 3) TO 'one.csv'":            "id\n9000\n8999\n8998\n",
	} {
		c.copies(statement, 3)
		name := strings.TrimPrefix(strings.Split(statement, "'")[1], root+"/")
		c.has(name, name+": "+want)
	}
	c.copies("(SELECT id FROM series ORDER BY id DESC) TO 'z.csv.gz' (HEADER off)", 9000)
	z, err := gzip.NewReader(strings.NewReader(c.all()["z.csv.gz"]))
	if err != nil {
		t.Fatal(err)
	}
	if text, err := io.ReadAll(z); err != nil || !bytes.HasPrefix(text, []byte("9000\n8999\n")) || !bytes.HasSuffix(text, []byte("\n2\n1\n")) {
		t.Errorf("%d bytes out of order: %v", len(text), err)
	}
	c.copies("series TO 'p.parquet' (COMPRESSION zstd)", 9000)
	p, err := file.NewParquetReader(strings.NewReader(c.all()["p.parquet"]))
	if err != nil {
		t.Fatal(err)
	}
	if chunk, err := p.MetaData().RowGroup(0).ColumnChunk(0); err != nil || p.NumRows() != 9000 || chunk.Compression().String() != "ZSTD" {
		t.Errorf("%d rows, %v, %v", p.NumRows(), chunk, err)
	}
	c.copies("(SELECT 1 AS a, unnest(ARRAY['../x y', NULL, 'NULL', '']) AS k) TO 'keys/' (FORMAT csv, HEADER false, PARTITION_BY (k))", 4)
	c.has("keys/", "keys/k=%4EULL/part-00002.csv: 1\n", "keys/k=..%2Fx%20y/part-00001.csv: 1\n", "keys/k=/part-00000.csv: 1\n",
		"keys/k=__HIVE_DEFAULT_PARTITION__/part-00003.csv: 1\n")
	const keys = "SELECT string_agg(coalesce(k, '-'), '|' ORDER BY k) FROM read_csv('keys', header => false)"
	if got, err := harness.Query(harness.Context(t), c.c, keys); err != nil || got[0] != `|../x y|NULL|-` {
		t.Errorf("the partitions read back as %v, %v", got, err)
	}
	c.writesFolders()

	c.all = localFiles(t, top)
	for _, test := range [][3]string{
		{"(SELECT 1 / (id - 9000) FROM series) TO 'one.csv'", "22012", "division by zero"},
		{"t TO '../out.csv'", "42501", "file_roots"},
		{"t TO '" + root + "2/out.csv'", "42501", "file_roots"},
		{"t TO 'link/out.csv'", "42501", "symbolic link"},
		{"t TO 'link/out/'", "42501", "symbolic link"},
		{"t TO 's3://bucket/out.csv'", "42501", "file_roots"},
		{"t TO 'parts' (FORMAT csv)", "42809", "slash"},
		{"t TO 'one.csv/'", "58030", "not a directory"},
		{"t TO 'out.xls'", "22023", "does not indicate a format"},
		{"t TO 'out.parquet' (DELIMITER ';')", "22023", "apply to CSV"},
		{"t TO 'out.csv' (ENDPOINT 'x')", "22023", "no option endpoint"},
		{"t TO 'out.csv' (APPEND)", "22023", "is a file"},
		{"t TO 'out.csv' (ENCODING 'latin1')", "0A000", "UTF8"},
		{"t TO 'out/' (PARTITION_BY c)", "42703", "partition_by"},
		{"t (a) TO 'out/' (PARTITION_BY a)", "22023", "no column"},
		{"(SELECT 1 a, repeat('x', i * 200) k FROM generate_series(1, 2) s(i)) TO 'out/' (PARTITION_BY k)", "42622", "shorter values"},
		{"t (a, a) TO 'out.csv'", "42701", "twice"},
		{"none TO 'out.csv'", "42P01", "none"},
		{"(DELETE FROM t RETURNING a) TO 'out.csv'", "0A000", "changes rows"},
		{"t TO STDOUT", "0A000", "skein sql -o"},
		{"t TO PROGRAM 'cat'", "0A000", "skein sql -o"},
	} {
		c.fails(test[0], test[1], test[2])
	}

	for _, target := range []string{"'one.csv'", "'cancelled/'"} {
		before, done := c.all(), make(chan error, 1)
		ctx, cancel := context.WithCancel(harness.Context(t))
		go func() {
			_, err := c.c.Exec(ctx, "COPY (SELECT a.id FROM series a, series b, series c WHERE md5((a.id + b.id + c.id)::text) < '001') TO "+target)
			done <- err
		}()
		harness.Eventually(t, "a file is being written", func(context.Context) error {
			for name := range c.all() {
				if strings.HasSuffix(name, ".tmp") && !strings.Contains(name, "running") {
					return nil
				}
			}
			return fs.ErrNotExist
		})
		cancel()
		<-done
		c.await(before)
	}
}

func TestCopyToOfMoreTabletsThanFragments(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	c := copier{t, harness.Dial(t, harness.StartDev(t, ":memory:", "--file-roots", root, "--max-query-fragments", "2").Flight), localFiles(t, root)}
	c.createSeries()
	c.copies("series TO 'parts/' (FORMAT csv)", 9000)
	if n := c.hasSeries("parts/", 9000); n != 1 {
		t.Errorf("one worker wrote %d files", n)
	}
}

func TestCopyToNeedsRootsAndSparesServerFiles(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	none := func() map[string]string { return nil }
	c := copier{t, harness.Dial(t, harness.StartDev(t, filepath.Join(root, "other")).Flight), none}
	c.fails("(SELECT 1) TO '"+root+"/a.csv'", "42501", "file_roots is empty")

	c.c = harness.Dial(t, harness.StartDev(t, filepath.Join(root, "own"), "--file-roots", root).Flight)
	for _, target := range []string{"own/a.csv", "own/worker/", "other/worker/a.csv", "other/worker/skein-node.json"} {
		c.fails("(SELECT 1) TO '"+target+"' (FORMAT csv)", "42501", "the server's own files")
	}
	if _, stderr, code := harness.Command(t, "", "dev", "--data", t.TempDir(), "--flight", "127.0.0.1:0", "--http", "", "--file-roots", root+"/none"); code == 0 || !strings.Contains(stderr, "file_roots") {
		t.Errorf("a missing root: exit %d, %s", code, stderr)
	}
}

func TestWorkersCopyToS3(t *testing.T) {
	t.Parallel()
	s3 := s3test.Start(t)
	settings := filepath.Join(t.TempDir(), "skein.yaml")
	text := fmt.Sprintf("file_roots: [s3://%s, %s]\ns3_endpoint: %s\ns3_access_key_id: %s\ns3_secret_access_key: %s\ns3_timeout: 10s\n",
		s3test.Bucket, filepath.Dir(settings), s3.URL, s3test.AccessKeyID, s3test.SecretAccessKey)
	if err := os.WriteFile(settings, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	f := harness.StartCluster(t, "--config", settings, "--log-level", "debug")
	f.AwaitAll()
	c := copier{t, harness.Dial(t, f.Flights[0]), func() map[string]string {
		files := map[string]string{}
		for _, key := range s3.Keys() {
			files[key] = string(s3.Get(key))
		}
		return files
	}}
	harness.AwaitNodes(t, c.c, 3)
	c.createSeries()
	c.writesFolders()
	c.fails("series TO '"+settings+"' (FORMAT csv)", "42501", "the server's own files")

	// from fails the requests for which is holds, from the nth on.
	from := func(n int, is func(*http.Request) bool) {
		s3.Inject(func(r *http.Request) (f s3test.Fault) {
			if is(r) {
				if n--; n <= 0 {
					f.Status = http.StatusServiceUnavailable
				}
			}
			return f
		})
	}
	isMove := func(r *http.Request) bool { return r.Header.Get("X-Amz-Copy-Source") != "" }
	isPart := func(r *http.Request) bool {
		return r.Method == http.MethodPut && !isMove(r) && !strings.HasSuffix(r.URL.Path, "running")
	}
	from(3, isPart)
	c.fails("series TO 'hive/' (OVERWRITE)", "58030", "status 503")
	from(3, isMove)
	c.fails("series TO 'hive/' (OVERWRITE)", "58030", "status 503")
	from(2, func(r *http.Request) bool { return r.URL.Query().Has("partNumber") })
	c.fails("(SELECT repeat('x', 2500) FROM series) TO 'parts/mine.csv'", "58030", "status 503")
	if n := s3.OpenUploads(); n > 0 {
		t.Errorf("%d multipart uploads are left", n)
	}

	// The files are read back while every download breaks off once, and then always.
	s3.Inject(nil)
	c.copies("series TO 'back/'", 9000)
	c.copies("(SELECT id FROM read_parquet('back')) TO 'back.csv'", 9000)
	harness.MustExec(t, c.c, "CREATE TABLE loaded (id INT)")
	for _, name := range []string{"back/", "back.csv"} {
		for _, always := range []bool{true, false} {
			seen := map[string]bool{}
			s3.Inject(func(r *http.Request) (f s3test.Fault) {
				from, to, ranged := strings.Cut(r.Header.Get("Range"), "-")
				if to += r.URL.Path; ranged && (always || !seen[to]) {
					seen[to], f.Break = true, true
					if from == "bytes=0" || !always {
						f.After = 100
					}
				}
				return f
			})
			if always {
				c.fails("loaded FROM '"+name+"'", "58030", "broke off")
			} else {
				c.copies("loaded FROM '"+name+"'", 9000)
			}
		}
	}
	if got, err := harness.Query(harness.Context(t), c.c, "SELECT count(*), sum(id) FROM loaded"); err != nil || got[0] != "18000,81009000" {
		t.Errorf("loaded %v, %v", got, err)
	}

	// Each worker in turn dies while a file is uploaded. The long run has time for all.
	for i := range f.Workers {
		var once sync.Once
		s3.Inject(func(r *http.Request) s3test.Fault {
			if isPart(r) {
				once.Do(f.Workers[i].Kill)
			}
			return s3test.Fault{}
		})
		c.copies("series TO 'killed/' (FORMAT csv, OVERWRITE)", 9000)
		c.hasSeries("killed/", 9000)
		if testtier.Reduced(t) {
			break
		}
		f.StartWorker(i)
		f.AwaitWorker(i)
		harness.AwaitNodes(t, c.c, 3)
	}
	for _, p := range append(f.Gateways, f.Workers...) {
		if strings.Contains(p.Stderr.String(), s3test.SecretAccessKey) {
			t.Error("the secret key is in a log")
		}
	}
}

func TestWorkersCopyToSharedFolder(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	root := t.TempDir()
	f := harness.StartCluster(t, "--file-roots", root)
	f.AwaitAll()
	c := copier{t, harness.Dial(t, f.Flights[0]), localFiles(t, root)}
	harness.AwaitNodes(t, c.c, 3)
	c.createSeries()
	c.writesFolders()

	f.Gateways[0].Stop()
	f.GatewayArgs[0][len(f.GatewayArgs[0])-1] = t.TempDir()
	f.StartGateway(0)
	f.AwaitGateway(0)
	c.c, c.all = harness.Dial(t, f.Flights[0]), localFiles(t, f.GatewayArgs[0][len(f.GatewayArgs[0])-1])
	c.fails("series TO 'parts/'", "42501", "The gateway may write to")
	c.copies("series TO 'one.csv'", 9000)
	c.hasSeries("one.csv", 9000)
}

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/files/s3test"
	"skein/internal/testing/testtier"
)

// salesFile is a Parquet file with the ids from first on, in four row groups of 100 rows.
func salesFile(t *testing.T, first int) []byte {
	t.Helper()
	schema := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}, {Name: "Item", Type: arrow.BinaryTypes.String}}, nil)
	b := array.NewRecordBuilder(memory.DefaultAllocator, schema)
	for id := first; id < first+400; id++ {
		b.Field(0).(*array.Int64Builder).Append(int64(id))
		b.Field(1).(*array.StringBuilder).Append(fmt.Sprint("item", id%3))
	}
	var out bytes.Buffer
	table := array.NewTableFromRecords(schema, []arrow.RecordBatch{b.NewRecordBatch()})
	if err := pqarrow.WriteTable(table, &out, 100, nil, pqarrow.DefaultWriterProps()); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// putSales stores the ids 0 to 1199 in three Hive partitions, and a few small files.
func putSales(t *testing.T, put func(name string, data []byte)) {
	for i := range 3 {
		put(fmt.Sprintf("sales/year=%d/part.parquet", 2020+i), salesFile(t, 400*i))
	}
	put("sales/_SUCCESS", nil)
	put("items.csv", []byte("item;zip;price\nitem0;00501;1,5\nitem1;10001;2,25\nitem2;;3\n"))
	put("events.jsonl", []byte(`{"id": 1, "tags": ["a"]}`+"\n"+`{"id": 2, "note": "b"}`+"\n"))
}

// putIn returns a function that writes files beneath a folder.
func putIn(t *testing.T, root string) func(string, []byte) {
	return func(name string, data []byte) {
		t.Helper()
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, data, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// fileQueries checks statements whose relative paths are in the server's first root.
type fileQueries struct {
	*testing.T
	c *client.Client
}

func (q fileQueries) rows(statement string) string {
	q.Helper()
	got, err := harness.Query(harness.Context(q.T), q.c, statement)
	if err != nil {
		q.Fatalf("%s: %v", statement, err)
	}
	return strings.Join(got, " ")
}

func (q fileQueries) expect(statement, want string) {
	q.Helper()
	if got := q.rows(statement); got != want {
		q.Errorf("%s:\n got %s\nwant %s", statement, got, want)
	}
}

func (q fileQueries) shows(statement string, texts ...string) {
	q.Helper()
	got := q.rows(statement)
	for _, text := range texts {
		if !strings.Contains(got, text) {
			q.Errorf("%s lacks %q:\n%s", statement, text, got)
		}
	}
}

func (q fileQueries) changes(statement string, want int64) {
	q.Helper()
	if got, err := q.c.Exec(harness.Context(q.T), statement); err != nil || got != want {
		q.Errorf("%s: %d rows, want %d: %v", statement, got, want, err)
	}
}

func (q fileQueries) fails(statement, code, text string) {
	q.Helper()
	if _, err := harness.Query(harness.Context(q.T), q.c, statement); harness.SQLState(err) != code || !strings.Contains(err.Error(), text) {
		q.Errorf("%s: %s %v, want %s with %q", statement, harness.SQLState(err), err, code, text)
	}
}

// sales checks the files of putSales. The first statements run before any table exists.
func (q fileQueries) sales() {
	q.expect("SELECT count(*), sum(id), min(year), max(item) FROM read_parquet('sales')", "1200,719400,2020,item2")
	q.expect("SELECT id, year FROM read_parquet('sales/*/*.parquet') ORDER BY id DESC LIMIT 2", "1199,2022 1198,2022")
	q.expect("SELECT count(n) FROM read_parquet(['sales/year=2020', 'sales/year=2022/part.parquet']) AS s(n)", "800")
	q.expect("SELECT * FROM read_parquet('sales', hive_partitioning = false) WHERE id = 450", "450,item0")
	q.expect("SELECT count(*) FROM read_parquet('sales') WHERE id < 0", "0")
	q.expect("SELECT count(DISTINCT id), median(id) FROM read_parquet('sales')", "1200,599.5")
	q.expect("SELECT max(r) FROM (SELECT rank() OVER (PARTITION BY item ORDER BY id) r FROM read_parquet('sales')) w", "400")
	q.expect("SELECT zip, sum(price) FROM read_parquet('sales') JOIN read_csv('items.csv') USING (item) GROUP BY 1 ORDER BY 1", "00501,600 10001,900 ,1200")
	q.expect("WITH s AS MATERIALIZED (SELECT id FROM read_parquet('sales')) SELECT count(*) FROM s a FULL JOIN s b ON a.id = b.id + 1", "1201")
	q.expect("SELECT id, note FROM read_json('events.jsonl') e WHERE EXISTS (SELECT FROM read_parquet('sales') s WHERE s.id = e.id) ORDER BY 1", "1, 2,b")
	q.expect("SELECT count(*) FROM read_csv('items.csv', header => false, sep = ';', all_varchar = true)", "4")
	q.expect("SELECT item FROM read_csv('items.csv', nullstr = ['00501', '10001']) WHERE zip IS NULL ORDER BY 1", "item0 item1")

	q.shows("EXPLAIN SELECT id FROM read_parquet('sales') WHERE year + 1 = 2022", "[id, year]", "files: 1 read, 2 pruned; row groups: 4 read, 8 pruned", "(rows=")
	q.shows("EXPLAIN ANALYZE SELECT item FROM read_parquet('sales') WHERE id BETWEEN 350 AND 449",
		"files: 2 read, 1 pruned; row groups: 2 read, 10 pruned", "read 200 rows", "filter removed 100 rows")

	q.changes("CREATE TABLE sales AS SELECT * FROM read_parquet('sales')", 1200)
	q.shows("EXPLAIN INSERT INTO sales SELECT * FROM read_parquet('sales')", "Write Path: worker to worker")
	q.changes("INSERT INTO sales SELECT * FROM read_parquet('sales') WHERE year = 2021", 400)
	q.changes("COPY sales FROM 'sales'", 1200)
	q.changes("DELETE FROM sales WHERE id IN (SELECT id FROM read_json('events.jsonl'))", 4)
	q.expect("SELECT count(*) FROM sales t JOIN read_parquet('sales') f USING (id, year)", "2796")
	q.changes("MERGE INTO sales t USING read_json('events.jsonl') e ON t.id = e.id WHEN NOT MATCHED THEN INSERT (id) VALUES (e.id)", 2)
	q.changes("UPDATE sales t SET item = e.note FROM read_json('events.jsonl') e WHERE t.id = e.id", 2)
	q.expect("WITH gone AS (DELETE FROM sales WHERE year IS NULL RETURNING id) SELECT count(*) FROM gone JOIN read_parquet('sales') USING (id)", "2")
	q.expect("WITH RECURSIVE r AS (SELECT 1::bigint n UNION SELECT id FROM r JOIN read_parquet('sales') ON id = 2 * n) SELECT max(n) FROM r", "1024")
}

func TestReadFiles(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	put := putIn(t, root)
	putSales(t, put)
	q := fileQueries{t, harness.Dial(t, harness.StartDev(t, ":memory:", "--file-roots", root).Flight)}
	q.sales()
	q.archives(put)
	q.workbooks(put)
	q.badRows(put)

	q.fails("SELECT * FROM read_csv('nothing.csv')", "58P01", "nothing.csv")
	q.fails("SELECT * FROM read_csv('../items.csv')", "42501", "file_roots")
	q.fails("SELECT * FROM read_csv('items.csv', delimitter => ',')", "22023", "delimitter")
	q.fails("SELECT * FROM read_csv('items.csv', sep => ',', delim => ';')", "42601", "twice")
	q.fails("SELECT * FROM read_csv('items.csv', sep => [',', ';'])", "22023", "one value")
	put("dates.csv", []byte("day,n\n03/04/2024,1\n"))
	q.shows("EXPLAIN SELECT * FROM read_csv('dates.csv')", "notice: ", "date_format")
	q.expect("SELECT day FROM read_csv('dates.csv', dateformat = '%d/%m/%Y')", "2024-04-03")
	q.expect(`SELECT "a,b" FROM read_csv('dates.csv', header => true, names => ['a,b', 'c'])`, "03/04/2024")

	for i := range 2000 {
		put(fmt.Sprintf("many/k=%d/%d.csv", i%50, i), fmt.Appendf(nil, "n\n%d\n", i))
	}
	q.expect("SELECT count(*), sum(n), count(DISTINCT k) FROM read_csv('many/**/*.csv')", "2000,1999000,50")
}

func TestStatementsSeeChangedFiles(t *testing.T) {
	t.Parallel()
	root, ctx := t.TempDir(), harness.Context(t)
	put, server := putIn(t, root), harness.StartDev(t, ":memory:", "--file-roots", root)
	q := fileQueries{t, harness.Dial(t, server.Flight)}
	c, err := flightsql.NewClient(server.Flight, nil, nil, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	const all = "SELECT * FROM read_csv('in') ORDER BY 1"
	put("in/a.csv", []byte("n\n1\n"))
	harness.MustExec(t, q.c, "CREATE VIEW v AS "+all+"; CREATE MATERIALIZED VIEW m AS TABLE v")
	prepared, err := c.Prepare(ctx, all)
	if err != nil {
		t.Fatal(err)
	}
	expect := func(want string, columns int) {
		t.Helper()
		q.expect(all, want)
		info, err := prepared.Execute(ctx)
		if err != nil {
			t.Fatal(err)
		}
		r, err := c.DoGet(ctx, info.Endpoint[0].Ticket)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Release()
		rows := 0
		for r.Next() {
			rows += int(r.RecordBatch().NumRows())
		}
		if r.Err() != nil || rows != len(strings.Fields(want)) || r.Schema().NumFields() != columns {
			t.Errorf("the prepared statement has %d rows of %s, want %s: %v", rows, r.Schema(), want, r.Err())
		}
	}
	expect("1", 1)
	put("in/b.csv", []byte("n\n2\n"))
	expect("1 2", 1)
	q.expect("TABLE v", "1 2")
	q.expect("TABLE m", "1")
	q.expect("REFRESH MATERIALIZED VIEW m; TABLE m", "1 2")
	put("in/a.csv", []byte("n,x\n3,4\n"))
	expect("2, 3,4", 2)
	q.fails("TABLE v", "42P17", "no longer have the columns")

	for _, file := range [][2]string{{"n,x\n5,6\n", "2, 5,6"}, {"x;n\n7;8\n", "7,8 ,2"}} { // of equal size and time
		put("in/a.csv", []byte(file[0]))
		harness.NoError(t, os.Chtimes(filepath.Join(root, "in/a.csv"), time.Time{}, time.Unix(1.7e9, 0)))
		expect(file[1], 2)
	}
}

func TestCopyFrom(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	q := fileQueries{t, harness.Dial(t, harness.StartDev(t, ":memory:", "--file-roots", root).Flight)}
	harness.MustExec(t, q.c, `CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, zip varchar(5) NOT NULL,
		n int DEFAULT 7 CHECK (n > 0), twice int GENERATED ALWAYS AS (2 * n) STORED)`)
	file := func(i int, content string) string {
		putIn(t, root)(fmt.Sprint(i, ".csv"), []byte(content))
		return fmt.Sprintf("'%d.csv'", i)
	}
	for i, c := range []struct{ statement, content, want string }{
		{"COPY t FROM %s", "n,zip,id\n2,00501,9\n", "9,00501,2,4"},
		{"COPY t FROM %s", "zip\n1\n2\n", "1,1,7,14 2,2,7,14"},
		{"COPY t FROM %s (FORMAT csv)", "9,a,\n", "9,a,,"},
		{"COPY t FROM %s (FORMAT csv, HEADER false)", "9,1;2;3,4\n", "9,1;2;3,4,8"},
		{"COPY t FROM %s (NULL '0', HEADER false)", "\"0\",a,0\n", "0,a,,"},
		{"COPY t FROM %s (FORMAT csv, HEADER)", "zip,id,n\n5,9,1\n", "9,5,1,2"},
		{"COPY t FROM %s CSV HEADER", "Key,Postcode,Count\n9,5,1\n", "9,5,1,2"},
		{"COPY t (n, id, zip) FROM %s (HEADER true)", "id,n,zip\n3,9,a\n", "9,a,3,6"},
		{"COPY t (id, zip) FROM %s (HEADER match)", "id,zip\n9,a\n", "9,a,7,14"},
		{"COPY t FROM %s WITH (DELIMITER '|', NULL 'none', HEADER off)", "9|a,b|none\n", `9,"a,b",,`},
		{"COPY t FROM %s DELIMITER ';' CSV QUOTE '~' WHERE n > 1", "8;a;1\n9;~a;b~;2\n", "9,a;b,2,4"},
		{`COPY t FROM %s (QUOTE '"', ESCAPE '"', ENCODING 'WIN1252', HEADER 0)`, "9,\"\x80\"\"\",1\n", `9,"€""",1,2`},
		{"COPY t FROM %s (FORMAT json)", `{"zip": "a", "id": 9}`, "9,a,7,14"},
		{"COPY t FROM %s", "id,zip\n", ""},
		{"COPY t FROM %s", "", ""},
	} {
		q.changes(fmt.Sprintf(c.statement, file(i, c.content)), int64(len(strings.Fields(c.want))))
		q.expect("SELECT * FROM t ORDER BY id", c.want)
		harness.MustExec(t, q.c, "DELETE FROM t")
	}
	for i, c := range []struct{ statement, content, code, text string }{
		{"COPY t FROM %s", "id,zip,n\n1,a,1\n2,b,x\n", "22P02", "line 3"},
		{"COPY t FROM %s", "id,zip,n\n1,a,1\n2,b,0\n", "23514", "t_n_check"},
		{"COPY t FROM %s", "id,zip,n\n1,a,1\n2,,1\n", "23502", "zip"},
		{"COPY t FROM %s", "id,zip,n\n1,a,1\n1,b,1\n", "23505", "key"},
		{"COPY t FROM %s", "id,zip,n\n1,a,1\n2,123456,1\n", "22001", "zip"},
		{"COPY t (id, twice) FROM %s", "1,2\n", "428C9", "twice"},
		{"COPY t (id, zip) FROM %s (HEADER match)", "zip,id\n1,2\n", "22P04", "header"},
		{"COPY t FROM %s (HEADER)", "zip,id,count\n1,2,3\n", "42703", "count"},
		{"COPY t FROM %s (FORMAT csv, HEADER false)", "9;a;1\n", "22P04", "fields"},
		{"COPY t FROM %s (FORMAT binary)", "", "0A000", "binary"},
		{"COPY t FROM %s (FORCE_NULL (n))", "", "0A000", "force_null"},
	} {
		q.fails(fmt.Sprintf(c.statement, file(100+i, c.content)), c.code, c.text)
		q.expect("SELECT count(*) FROM t", "0")
	}
	q.fails("COPY t FROM STDIN", "0A000", "STDIN")
}

// readers returns the nodes that have read rows from files for a query.
func (q fileQueries) readers(statement string) (nodes []uint64) {
	q.Helper()
	var explained struct {
		Plans []struct {
			Stages []struct {
				Place  string
				Actual struct {
					Fragments []struct{ Node, Rows uint64 } `json:"by_fragment"`
				}
			}
		}
	}
	text := strings.ReplaceAll(strings.Trim(q.rows("EXPLAIN (ANALYZE, VERBOSE, FORMAT JSON) "+statement), `"`), `""`, `"`)
	if err := json.Unmarshal([]byte(text), &explained); err != nil {
		q.Fatal(err)
	}
	for _, s := range explained.Plans[0].Stages {
		for _, f := range s.Actual.Fragments {
			if s.Place == "workers" && f.Rows > 0 {
				nodes = append(nodes, f.Node)
			}
		}
	}
	slices.Sort(nodes)
	return nodes
}

// awaitReaders waits until the gateway has heard of all workers and uses them.
func (q fileQueries) awaitReaders(statement string) {
	for ctx := harness.Context(q.T); !slices.Equal(q.readers(statement), []uint64{1, 2, 3}); {
		if ctx.Err() != nil {
			q.Fatalf("the nodes %v read the files", q.readers(statement))
		}
	}
}

func TestWorkersReadFromS3(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	s3 := s3test.Start(t)
	putSales(t, s3.Put)
	folder := t.TempDir()
	putIn(t, folder)("skein.yaml", fmt.Appendf(nil, "file_roots: [s3://%s]\ns3_endpoint: %s\ns3_access_key_id: %s\ns3_secret_access_key: %s\n",
		s3test.Bucket, s3.URL, s3test.AccessKeyID, s3test.SecretAccessKey))
	f := harness.StartCluster(t, "--config", filepath.Join(folder, "skein.yaml"))
	f.AwaitAll()
	q := fileQueries{t, harness.Dial(t, f.Flights[0])}
	q.awaitReaders("SELECT id FROM read_parquet('sales')")
	q.sales()
	q.archives(s3.Put)
	q.workbooks(s3.Put)
	q.workerNotices(s3.Put)
	q.badRows(s3.Put)
	q.foreignFiles(s3.Put)

	s3.Requests()
	q.expect("SELECT count(*) FROM read_parquet('sales') WHERE year = 2021", "400")
	for _, r := range s3.Requests() {
		if strings.Contains(r, "2020/") || strings.Contains(r, "2022/") {
			t.Errorf("a pruned file was requested: %s", r)
		}
	}

	// The transfer of one file breaks off or stalls. No row of the other files is stored.
	reached := make(chan struct{}, 1)
	spoil := func(fault s3test.Fault) {
		s3.Inject(func(r *http.Request) s3test.Fault {
			if !strings.Contains(r.URL.Path, "2021/") {
				return s3test.Fault{}
			}
			select {
			case reached <- struct{}{}:
			default:
			}
			return fault
		})
	}
	spoil(s3test.Fault{Stall: true, After: 10})
	ctx, cancel := context.WithCancel(harness.Context(t))
	stalled := make(chan error)
	go func() {
		_, err := q.c.Exec(ctx, "COPY sales FROM 'sales'")
		stalled <- err
	}()
	<-reached
	if cancel(); <-stalled == nil {
		t.Error("a cancelled COPY succeeded")
	}
	spoil(s3test.Fault{Break: true})
	q.fails("COPY sales FROM 'sales'", "58030", "year=2021/part.parquet")
	q.expect("SELECT count(*) FROM sales", "2796")

	// A worker dies while the files are being read.
	var once sync.Once
	s3.Inject(func(r *http.Request) s3test.Fault {
		if strings.HasSuffix(r.URL.Path, ".parquet") && r.Method == http.MethodGet {
			once.Do(f.Workers[2].Kill)
		}
		return s3test.Fault{}
	})
	q.changes("COPY sales FROM 'sales'", 1200)
	q.expect("SELECT count(*) FROM sales", "3996")
	q.expect("SELECT count(*), sum(id) FROM read_parquet('sales')", "1200,719400")
}

func TestWorkersReadLocalFiles(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	root := t.TempDir()
	putSales(t, putIn(t, root))
	f := harness.StartCluster(t, "--file-roots", root)
	f.AwaitAll()
	q := fileQueries{t, harness.Dial(t, f.Flights[0])}
	q.awaitReaders("SELECT id FROM read_parquet('sales/year=2020/part.parquet')")
	q.sales()
	q.badRows(putIn(t, root))

	f.Workers[1].Stop()
	f.WorkerArgs[1][len(f.WorkerArgs[1])-1] = t.TempDir()
	f.StartWorker(1)
	f.AwaitWorker(1)
	var err error
	for ctx := harness.Context(t); err == nil; { // until the gateway uses the worker again
		_, err = harness.Query(ctx, q.c, "SELECT sum(id) FROM read_parquet('sales')")
	}
	if harness.SQLState(err) != "42501" || !strings.Contains(err.Error(), "file_roots") || !strings.Contains(err.Error(), "worker 2") {
		t.Errorf("a worker without the root: %v", err)
	}
}

package console

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/columnar"
	"skein/internal/files/writer"
	"skein/sql/parse"
	"skein/sqlstate"
)

// maxKeptBytes bounds the file that a run sends for a statement that must not run again.
const maxKeptBytes = 64 << 20

// execution is the result of a call that also sends the rows as a file.
type execution struct {
	result
	// Whole says that the file has all rows.
	Whole bool `json:"whole"`
	// Again is the query by which a download gets the rows, "" if the statement must not run again.
	Again string `json:"again"`

	sql      string
	out      *fileStream
	format   writer.Format
	file     writer.Writer // nil before start, and after the file is abandoned
	fileOnly bool          // no grid needs rows
}

// execute runs the editor's SQL. It also sends the rows as CSV, so that saving them needs no second
// run. It reads beyond the rows of the grid only for a statement that must not run again.
func (c *Console) execute(ctx context.Context, req *request) (any, error) {
	e := &execution{sql: req.SQL, out: req.file, format: writer.CSV}
	return e, e.run(ctx, c)
}

// download runs a query and sends all its rows as a file. It refuses a statement that writes.
func (c *Console) download(ctx context.Context, req *request) (any, error) {
	// The gateway checks the login before any text reaches the parser.
	if _, err := c.openSession(ctx, req); err != nil {
		return nil, err
	}
	if err := (writer.Options{Format: req.Format}).Check(); err != nil {
		return nil, err
	}
	if again, statements := repeatable(req.SQL); again == "" || statements != 1 {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a download runs only one query, which must not write or lock").
			WithHint("Run the statement in the editor, and download its result there.")
	}
	e := &execution{sql: req.SQL, out: req.file, format: req.Format, fileOnly: true}
	return e, e.run(ctx, c)
}

func (e *execution) run(ctx context.Context, c *Console) error {
	if err := c.read(ctx, e.sql, nil, e); err != nil || e.file == nil {
		return err
	}
	e.Whole = true
	return e.file.Close()
}

func (e *execution) start(schema *arrow.Schema) (err error) {
	e.Again, _ = repeatable(e.sql)
	if err = e.result.start(schema); err == nil {
		e.file, err = writer.New(e.out, schema, writer.Options{Format: e.format})
	}
	return err
}

func (e *execution) add(batch *columnar.Batch) (more bool, err error) {
	if e.Cut == "" && !e.fileOnly {
		if _, err := e.result.add(batch); err != nil {
			return false, err
		}
	}
	if e.Cut != "" && (e.Again != "" || e.out.bytes > maxKeptBytes) {
		e.file = nil
		return false, nil
	}
	return true, e.file.Write(batch)
}

// repeatable returns the last statement of a text if that is a query which changes and locks nothing.
// Otherwise it returns "". It also counts the statements.
func repeatable(sql string) (query string, statements int) {
	list, err := parse.Parse(sql)
	if err != nil || len(list) == 0 {
		return "", 0
	}
	s := list[len(list)-1]
	storesOrLocks := func(q *pgquery.SelectStmt) bool { return q.GetIntoClause() != nil || len(q.GetLockingClause()) > 0 }
	changes := func(cte *pgquery.CommonTableExpr) bool { return cte.GetCtequery().GetSelectStmt() == nil }
	if s.Tree.GetSelectStmt() == nil || s.Verb != "" || callsSequence(s.Tree) ||
		slices.ContainsFunc(parse.FindAll[*pgquery.SelectStmt](s.Tree), storesOrLocks) ||
		slices.ContainsFunc(parse.FindAll[*pgquery.CommonTableExpr](s.Tree), changes) {
		return "", len(list)
	}
	return sql[s.Start:s.End], len(list)
}

// fileStream sends a file at the start of a response. The console holds one batch of it at a time,
// or one row group of Parquet.
type fileStream struct {
	w     http.ResponseWriter
	bytes int64
}

func (f *fileStream) Write(p []byte) (int, error) {
	conn := http.NewResponseController(f.w)
	_ = conn.SetWriteDeadline(time.Now().Add(transferTimeout))
	defer conn.SetWriteDeadline(time.Time{}) // The next rows may take any time.
	f.bytes += int64(len(p))
	return f.w.Write(p)
}

package postgres

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
)

var recordFrom = flag.String("record", "", "rewrite the transcripts with the answers of the PostgreSQL at this URL, whose database must be empty")

// TestTranscripts compares a session with one of PostgreSQL. A line of a transcript is a simple query, "=>", and
// its answer: the rows or the tag of each statement, the codes of warnings and errors, and the transaction status.
func TestTranscripts(t *testing.T) {
	url := *recordFrom
	if url == "" {
		url = start(t).url()
	}
	files, err := filepath.Glob("testdata/transcripts/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("%q, %v", files, err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			text, err := os.ReadFile(file)
			harness.NoError(t, err)
			answer, lines := transcriber(t, url), strings.Split(string(text), "\n")
			for i, line := range lines {
				if line == "" || line[0] == '#' {
					continue
				}
				request, _, _ := strings.Cut(line, "  => ")
				if lines[i] = request + "  => " + answer(request); lines[i] != line && *recordFrom == "" {
					t.Errorf("line %d:\n got %s\nwant %s", i+1, lines[i], line)
				}
			}
			if *recordFrom != "" {
				harness.NoError(t, os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600))
			}
		})
	}
}

// transcriber opens a connection, and returns the function that sends it a request.
func transcriber(t *testing.T, url string) func(request string) string {
	var told []string
	config, err := pgconn.ParseConfig(url)
	harness.NoError(t, err)
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		if n.Severity == "WARNING" {
			told = append(told, "warning "+n.Code)
		}
	}
	conn, err := pgconn.ConnectConfig(harness.Context(t), config)
	harness.NoError(t, err)
	t.Cleanup(func() { _ = conn.Conn().Close() })
	return func(request string) string {
		told = nil
		results, err := conn.Exec(harness.Context(t), request).ReadAll()
		for _, result := range results {
			var rows []string
			for _, row := range result.Rows {
				values := make([]string, len(row))
				for i, value := range row {
					if values[i] = "'" + string(value) + "'"; value == nil {
						values[i] = "NULL"
					}
				}
				rows = append(rows, strings.Join(values, " "))
			}
			switch {
			case result.Err != nil:
			case rows == nil:
				told = append(told, result.CommandTag.String())
			default:
				told = append(told, strings.Join(rows, ", "))
			}
		}
		if sent, ok := errors.AsType[*pgconn.PgError](err); ok {
			told = append(told, "error "+sent.Code)
		} else {
			harness.NoError(t, err)
		}
		return strings.Join(told, "; ") + " [" + string(conn.TxStatus()) + "]"
	}
}

package manual

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/cli/render"
	"skein/internal/files/s3test"
)

// run runs a page on a new server. It returns a message for each statement whose outcome is not the one shown.
//
// The server reaches only a temporary folder and a mock of S3, which stand for /data and s3://lake.
func (p page) run(t *testing.T) (faults []string) {
	root, s3 := t.TempDir(), s3test.Start(t)
	for name, content := range p.files {
		path := filepath.Join(root, name)
		harness.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		harness.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	}
	server := harness.StartDev(t, t.TempDir(), append([]string{"--file-roots", root + ",s3://" + s3test.Bucket,
		"--s3-endpoint", s3.URL, "--s3-credentials", "static", "--s3-access-key-id", s3test.AccessKeyID}, p.flags...)...)
	c := harness.Dial(t, server.Flight)

	toServer := []string{"'/data/", "'" + root + "/", "'s3://lake/", "'s3://" + s3test.Bucket + "/"}
	toPage := strings.NewReplacer(root+"/", "/data/", "s3://"+s3test.Bucket+"/", "s3://lake/")
	for _, s := range p.statements {
		got, err := execute(harness.Context(t), c, strings.NewReplacer(toServer...).Replace(s.sql), s.shows)
		switch got = toPage.Replace(got); {
		case s.shows == failure:
			if harness.SQLState(err) != s.want {
				faults = append(faults, fmt.Sprintf("%d: %s\nshould fail with %s, but its error is: %v", s.line, s.sql, s.want, err))
			}
		case err != nil:
			faults = append(faults, fmt.Sprintf("%d: %s\nfails: %v", s.line, s.sql, err))
		case s.past != "":
			toServer = append([]string{s.past, "'" + got + "'"}, toServer...)
		case s.shows != nothing && got != s.want:
			faults = append(faults, fmt.Sprintf("%d: %s\nreturns\n%s\nbut the page shows\n%s", s.line, s.sql, got, s.want))
		}
	}
	return faults
}

// execute runs a statement to its end, and returns its rows in a form.
func execute(ctx context.Context, c *client.Client, sql string, shows form) (string, error) {
	r, err := c.Run(ctx, sql)
	if err != nil {
		return "", err
	}
	defer r.Close()
	if r.Schema() == nil {
		return "no result", nil
	}
	if shows == table {
		var out strings.Builder
		_, err := render.Write(&out, render.Table, r.Schema(), r.Next)
		return strings.TrimRight(out.String(), "\n"), err
	}
	var rows []string
	for {
		batch, err := r.Next()
		if err != nil {
			return "", err
		}
		if batch == nil {
			break
		}
		for row := range int(batch.NumRows()) {
			var cells []string
			for _, column := range batch.Columns() {
				cell, ok := render.Cell(column, row)
				if !ok {
					cell = "NULL"
				}
				cells = append(cells, cell)
			}
			rows = append(rows, strings.Join(cells, " | "))
		}
	}
	switch {
	case len(rows) == 0:
		return "no rows", nil
	case shows == lines:
		return strings.Join(rows, "\n"), nil
	}
	return strings.Join(rows, "; "), nil
}

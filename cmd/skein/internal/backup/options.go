package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"skein/catalog"
	"skein/cmd/skein/internal/backupstore"
	"skein/cmd/skein/internal/progress"
	"skein/internal/base/errtext"
	"skein/internal/cli/client"
	"skein/internal/files/store"
	"skein/internal/metastore"
	"skein/internal/proto/staging"
)

// Options configure a backup, a restore or a check.
type Options struct {
	Location string // a folder, or s3://bucket/prefix
	S3       store.S3
	Keys     backupstore.Keys
	Dial     func() (*client.Client, error)
	Release  string
	// Jobs is how many files are copied at a time.
	Jobs int
	// Retry is how long to go on without progress while the connection or the cluster fails.
	Retry time.Duration
	// Out receives the result, and Status the progress and the notes.
	Out, Status io.Writer
	Quiet       bool // shows no progress

	// Exclude names the tables and views that a backup or a restore leaves out.
	Exclude []Pattern

	// Confirm, if not nil, is called once a base backup has all its rows. After an error, no manifest is written.
	Confirm func(context.Context, *client.Client) error

	// Keep is how many backups stay after a new one; 0 is all.
	Keep int
	// KeepFor is how far back the archive and the backups stay restorable; 0 is for ever.
	KeepFor time.Duration
	// ReuseFor is the age from which a backup copies a file's rows again; 0 is the default of reuseLimit.
	ReuseFor time.Duration
	// EraseAfter is how long new backups list a file that has deleted rows.
	EraseAfter time.Duration
	// EraseAfterGiven says that the user has chosen EraseAfter. See chooseLayout.
	EraseAfterGiven bool
	// CheckAll makes a backup download and verify all objects that it reuses in a bucket.
	CheckAll bool

	// Manifest names the backup to read; "" is the latest.
	Manifest string
	// To, unless it is 0, is the moment to restore in place of a backup. See ParseMoment.
	To int64
	// Tables limits a restore to these tables and views.
	Tables []client.Table
	// Into, if not "", is the schema that Tables are restored into.
	Into string
	// Replace lets a restore overwrite what exists.
	Replace bool
	// KeepUsers are the existing users whose passwords and attributes Replace leaves alone.
	KeepUsers []string
	// TakeOver lets the restored cluster add its backups to Location.
	TakeOver bool
	// ContinueOnError lets a restore skip the tables and views that fail. It still ends with an error.
	ContinueOnError bool
	// WithoutTTL restores the tables without their ttl, so that expired rows stay.
	WithoutTTL bool
}

// meter counts the progress of one phase and draws it.
type meter struct {
	*progress.Bar
	backupstore.Progress
}

// startMeter starts a meter, which the caller must Stop. Total is 0 if it is not known.
func (o *Options) startMeter(name string, total int64) *meter {
	m, w := &meter{}, o.Status
	if o.Quiet {
		w = struct{ io.Writer }{w} // no terminal, so only notes appear
	}
	m.Bar = progress.Start(w, name, func() progress.State { return progress.State{Bytes: m.Bytes.Load(), Total: total, Rows: m.Rows.Load()} })
	return m
}

// dumpCatalog returns the catalog without what an unfinished restore has made.
func dumpCatalog(ctx context.Context, c *client.Client) (*metastore.MetaSnapshot, error) {
	body, err := c.Action(ctx, "skein.dump_catalog")
	if err != nil {
		return nil, err
	}
	dump := &metastore.MetaSnapshot{}
	if err := json.Unmarshal(body, dump); err != nil {
		return nil, fmt.Errorf("reading the server's catalog: %w", err)
	}
	staged := func(t *catalog.Table) bool { return staging.IsSchema(t.Schema) }
	dump.Tables, dump.Views = slices.DeleteFunc(dump.Tables, staged), slices.DeleteFunc(dump.Views, staged)
	dump.Schemas = slices.DeleteFunc(dump.Schemas, func(s metastore.Schema) bool { return staging.IsSchema(s.Name) })
	dump.Sequences = slices.DeleteFunc(dump.Sequences, func(q *metastore.SequenceState) bool { return staging.IsSchema(q.Schema) })
	dump.Objects = slices.DeleteFunc(dump.Objects, func(o *catalog.Object) bool { return staging.IsSchema(o.Schema) })
	return dump, nil
}

// describe summarizes some entries of a manifest.
func describe(entries []*rows) string {
	text := describeRows(entries, func(t *rows) int64 {
		n, _ := totals(t.Files)
		return n
	})
	files := filesOf(entries)
	_, bytes := totals(files)
	return fmt.Sprintf("%s, %s in %s", text, progress.Size(float64(bytes)), count(len(files), "file"))
}

func describeRows(entries []*rows, rowsOf func(*rows) int64) string {
	var views, viewRows, tableRows int
	for _, t := range entries {
		if n := int(rowsOf(t)); t.Materialized {
			views, viewRows = views+1, viewRows+n
		} else {
			tableRows += n
		}
	}
	text := count(len(entries)-views, "table") + ", " + count(tableRows, "row")
	if views > 0 {
		text += fmt.Sprintf(", %s with %s", count(views, "materialized view"), count(viewRows, "row"))
	}
	return text
}

// brief is the text of an error without its hint.
func brief(err error) string { return errtext.WithoutHint(err) }

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

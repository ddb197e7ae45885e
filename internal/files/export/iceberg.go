package export

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/errgroup"

	"skein/internal/files/iceberg"
	"skein/internal/files/store"
	"skein/internal/files/writer"
	"skein/planner"
	"skein/sqlstate"
)

func isIceberg(plan *planner.FileWrite) bool { return plan.Format.Name == string(writer.Iceberg) }

// hasFinalNames reports whether the fragments of a plan write files that are not renamed.
func hasFinalNames(plan *planner.FileWrite) bool { return isIceberg(plan) && len(plan.TableFields) > 0 }

// BeginIceberg is Begin for a plan whose target is an Iceberg table. It also returns the query
// to run in place of rows.
func BeginIceberg(ctx context.Context, files *store.Store, to iceberg.Target, plan planner.FileWrite, rows planner.Node) (*Job, planner.Node, error) {
	var creds *store.VendedCredentials
	if to.Catalog != nil {
		creds = to.Catalog.Credentials()
		ctx = creds.Context(ctx)
	}
	table, err := iceberg.BeginAppend(ctx, files, to, rows, plan.Schema)
	if err != nil {
		return nil, nil, err
	}
	fields, err := json.Marshal(table.Fields)
	if err != nil {
		return nil, nil, err
	}
	plan.Loan, err = creds.Encode(ctx)
	if err != nil {
		return nil, nil, err
	}
	plan.URL, plan.PartitionBy = table.DataFolder(), table.PartitionBy
	plan.Schema = arrow.NewSchema(table.Rows.Schema().Fields(), nil)
	if store.IsObject(plan.URL) {
		plan.TableFields = fields
	}
	j, err := start(ctx, files, plan, Append, fields)
	if err != nil {
		return nil, nil, err
	}
	j.table, j.creds = table, creds
	return j, table.Rows, nil
}

// readFields takes the Parquet fields of an Iceberg table from the plan, or else from the statement's marker.
func (s *fileSet) readFields(ctx context.Context) error {
	s.options.Format = writer.Parquet
	if hasFinalNames(s.plan) {
		return json.Unmarshal(s.plan.TableFields, &s.options.Fields)
	}
	e, err := s.files.Stat(ctx, markerURL(s.plan))
	if err != nil {
		return err
	}
	f, err := s.files.File(e)
	if err != nil {
		return err
	}
	r, err := f.OpenRange(ctx, 0, min(e.Size, iceberg.MaxMetadataBytes))
	if err != nil {
		return err
	}
	defer r.Close()
	data, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, &s.options.Fields)
}

// moveIntoTable gives a hidden file its final name, also in an object store that refuses to copy
// or to delete. The hidden file may then remain, which no reader of the table sees.
func (j *Job) moveIntoTable(ctx context.Context, from, to string) error {
	err := j.files.Move(ctx, from, to)
	if err == nil || !store.IsObject(to) {
		return err
	}
	if copied, _ := j.files.Exists(ctx, to); copied { // Without the right to list, a missing object is an error.
		return nil
	}
	content, _, err := j.files.OpenWhole(ctx, from)
	if err != nil {
		return err
	}
	defer content.Close()
	upload, err := j.files.Create(ctx, to)
	if err != nil {
		return err
	}
	defer upload.Abort()
	if _, err := io.Copy(upload, content); err != nil {
		return err
	}
	return upload.Commit()
}

// commitTable adds the job's visible files to its table. It removes them if the commit has certainly failed.
func (j *Job) commitTable(ctx context.Context, visible []string) error {
	files := make([]iceberg.NewFile, len(visible))
	for i, p := range j.parts {
		files[i].URL = visible[i]
		for folder := range strings.Lines(strings.ReplaceAll(p.partition, "/", "\n")) {
			_, escaped, _ := strings.Cut(strings.TrimSuffix(folder, "\n"), "=")
			value, err := url.PathUnescape(escaped)
			if err != nil {
				return err
			}
			files[i].Partition = append(files[i].Partition, value)
		}
	}
	j.committed = true
	err := j.table.Commit(ctx, files)
	if err != nil && sqlstate.CodeOf(err) != sqlstate.UnknownTxnOutcome {
		j.committed = false
		_ = removeAll(ctx, j.files, visible) // No reader of the table sees a file that is left.
	}
	return err
}

// searchTimeout bounds the search for a statement's orphan files, because a table may have millions of files.
const searchTimeout = 10 * time.Second

// removeOrphans removes the files with final names that failed or retried fragments have written. It fails only if it
// has found such a file. Orphans are harmless, so a store need not allow the search.
func (j *Job) removeOrphans(ctx context.Context) error {
	orphans, kept := map[string]bool{}, map[string]bool{}
	folders, glob := []string{""}, iceberg.UniqueDataFiles(j.Plan.ID)
	for _, p := range j.parts {
		if url := j.Plan.URL + p.name; j.committed {
			kept[url], folders = true, append(folders, p.partition) // A retried fragment has the same partitions.
		} else {
			orphans[url] = true
		}
	}
	if !j.committed && len(j.Plan.PartitionBy) > 0 {
		glob = "**/" + glob
	}
	slices.Sort(folders)
	folders = slices.Compact(folders)
	searching, cancel := context.WithTimeout(context.WithoutCancel(ctx), searchTimeout)
	defer cancel()
	group, searching := errgroup.WithContext(searching)
	group.SetLimit(parallelRequests)
	found := make([][]store.Entry, len(folders))
	for i, folder := range folders {
		group.Go(func() (err error) {
			found[i], err = j.files.ListFolder(searching, j.Plan.URL+folder, glob, nil)
			return err
		})
	}
	_ = group.Wait()
	for _, e := range slices.Concat(found...) {
		if !kept[e.URL] {
			orphans[e.URL] = true
		}
	}
	return removeAll(ctx, j.files, slices.Collect(maps.Keys(orphans)))
}

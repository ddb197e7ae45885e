// Package export writes the rows of a query to a store, for COPY TO.
//
// A single file is one atomic upload. A folder is written in two steps. Each fragment
// writes hidden files and reports them. After the query has succeeded, the gateway gives
// the reported files their visible names. It then removes the statement's other hidden
// files, which failed or repeated fragments have left.
//
// A hidden marker file exists while the statement runs. A fragment looks for it before it
// writes, and so notices a folder that it does not share with the gateway. It looks again
// after it has written, and removes its own files if the statement has ended meanwhile.
//
// An Iceberg table receives its files in one commit, and no reader sees them before that. In an
// object store, the fragments therefore write them under their final names, and there is no marker.
// That needs no request to list, copy or delete, which some stores refuse. A local table is written
// like a folder, and so is any table while workers may be of release 0.4. Its marker then holds
// the field ids for the files.
package export

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"skein/columnar"
	"skein/internal/files/iceberg"
	"skein/internal/files/store"
	"skein/internal/files/tableformat"
	"skein/internal/files/writer"
	"skein/planner"
	"skein/sqlstate"
)

// Existing says what to do if the target folder has files.
type Existing int

// The rules for a folder that has files.
const (
	Refuse              Existing = iota
	Append                       // keep them
	Overwrite                    // remove them at the end, provided that COPY TO wrote them all
	OverwritePartitions          // the same, but only in the partitions that get new files
)

const (
	// cleanupTimeout bounds the removal of one file, which also runs after a cancellation.
	cleanupTimeout = time.Minute
	// parallelRequests is how many files are renamed or removed at a time.
	parallelRequests = 16
)

// partName matches the visible name of a file that COPY TO has written to a folder. Its group is the job.
var partName = regexp.MustCompile(`^part-\d{5}-([0-9a-f]{12})\.[a-z.]+$`)

// Job is the gateway's side of one COPY TO.
type Job struct {
	// Plan is the operator for the end of the query.
	Plan *planner.FileWrite

	files    *store.Store
	old      []string // files to remove at the end
	existing Existing
	parts    []part
	table    *iceberg.Append          // nil unless the target is an Iceberg table
	creds    *store.VendedCredentials // nil unless that table is in a catalog
	// committed means that the parts are in the table, or that the commit's outcome is ambiguous.
	committed bool
}

// part is a file that a fragment has written.
type part struct {
	name      string // in the target folder
	partition string // "" or Hive folders with a trailing slash
	rows      int64
}

// Begin checks the target of a plan and prepares it. The caller must call Close.
func Begin(ctx context.Context, files *store.Store, plan planner.FileWrite, existing Existing) (*Job, error) {
	return start(ctx, files, plan, existing, nil)
}

func start(ctx context.Context, files *store.Store, plan planner.FileWrite, existing Existing, markerContent []byte) (_ *Job, err error) {
	folder := isFolder(&plan)
	plan.URL, err = files.Resolve(plan.URL)
	if err != nil {
		return nil, err
	}
	if !folder && isFolder(&plan) {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is a folder", plan.URL).WithHint("End the path with a slash to write into the folder.")
	}
	id := uuid.NewString()
	plan.ID = id[len(id)-12:]
	j := &Job{Plan: &plan, files: files, existing: existing}
	if !folder {
		return j, j.checkReplaceable(ctx)
	}
	if hasFinalNames(&plan) {
		return j, nil
	}
	if existing != Append {
		j.old, err = j.replaceable(ctx, existing)
		if err != nil {
			return nil, err
		}
	}
	marker, err := files.Create(ctx, markerURL(&plan))
	if err != nil {
		return nil, err
	}
	defer marker.Abort()
	if _, err := marker.Write(markerContent); err != nil {
		return nil, err
	}
	if err := marker.Commit(); err != nil {
		j.Close(ctx) // a cancelled request may have arrived
		return nil, err
	}
	return j, nil
}

// replaceable returns the files of the target folder, or fails if one must stay. It ignores names that readers skip.
func (j *Job) replaceable(ctx context.Context, existing Existing) (urls []string, err error) {
	entries, err := j.files.ListFolder(ctx, j.Plan.URL, "**", func(name string) bool {
		return !strings.HasPrefix(name, ".") && !strings.HasPrefix(name, "_")
	})
	for _, e := range entries {
		switch {
		case existing == Refuse:
			return nil, sqlstate.New(sqlstate.DuplicateFile, "the folder %s is not empty", j.Plan.URL).WithDetail("It has %s.", e.URL).
				WithHint("Name an empty folder, or add the option OVERWRITE or APPEND.")
		case !partName.MatchString(path.Base(e.URL)):
			return nil, sqlstate.New(sqlstate.DuplicateFile, "OVERWRITE does not remove %s, because COPY TO did not write it", e.URL).
				WithHint("Name another folder, or remove the file.")
		}
		urls = append(urls, e.URL)
	}
	if err == nil && existing == OverwritePartitions {
		err = checkNotAppended(urls)
	}
	if err != nil || !slices.ContainsFunc(urls, tableformat.MayHold) {
		return urls, err
	}
	table, err := j.files.TableOf(ctx, j.Plan.URL, urls)
	if table != "" {
		return nil, sqlstate.New(sqlstate.DuplicateFile, "OVERWRITE does not remove the files in %s, because they may belong to the lake table %s", j.Plan.URL, table).
			WithHint("Name a folder that is apart from the table. To replace the rows of an Iceberg table, name its folder and add FORMAT iceberg.")
	}
	return urls, err
}

// checkNotAppended fails if a folder has the parts of several jobs. DuckDB's OVERWRITE_OR_IGNORE keeps those of APPEND.
func checkNotAppended(urls []string) error {
	jobs := map[string]string{} // by folder
	for _, url := range urls {
		name := path.Base(url)
		folder, job := strings.TrimSuffix(url, name), partName.FindStringSubmatch(name)[1]
		if other, found := jobs[folder]; found && other != job {
			return sqlstate.New(sqlstate.DuplicateFile, "OVERWRITE_OR_IGNORE does not remove the files that were appended to %s", folder).
				WithHint("Use APPEND to keep all files, or OVERWRITE to replace the whole folder.")
		}
		jobs[folder] = job
	}
	return nil
}

// checkReplaceable fails if the single file of the job would take the place of a lake table's file.
func (j *Job) checkReplaceable(ctx context.Context) error {
	if !tableformat.MayHold(j.Plan.URL) {
		return nil
	}
	// A write-only key cannot check this. The write itself reports any other fault.
	if exists, _ := j.files.Exists(ctx, j.Plan.URL); !exists {
		return nil
	}
	table, err := j.files.TableOf(ctx, j.Plan.URL[:strings.LastIndexByte(j.Plan.URL, '/')+1], []string{j.Plan.URL})
	if table != "" {
		return sqlstate.New(sqlstate.DuplicateFile, "COPY TO does not replace %s, because it may belong to the lake table %s", j.Plan.URL, table).
			WithHint("Name a file outside the table's folder.")
	}
	return err
}

// Record records the files that a batch of planner.FileWriteSchema lists.
func (j *Job) Record(b *columnar.Batch) error {
	b = b.Clone()
	rows, err := b.Cols[2].Flatten()
	if err != nil {
		return err
	}
	for i, n := range columnar.Values[int64](rows)[:b.Len] {
		j.parts = append(j.parts, part{string(b.Cols[0].BytesAt(i)), string(b.Cols[1].BytesAt(i)), n})
	}
	if len(j.parts) > store.MaxFiles {
		return tooManyFiles()
	}
	return nil
}

// Visible reports whether the single file of the job is in place. A cancellation then comes
// too late.
func (j *Job) Visible() bool { return !isFolder(j.Plan) && len(j.parts) > 0 }

// Commit makes the recorded files visible and returns their row count. If that fails, it
// hides them again.
func (j *Job) Commit(ctx context.Context) (rows int64, err error) {
	ctx = j.creds.Context(ctx)
	for _, p := range j.parts {
		rows += p.rows
	}
	if !isFolder(j.Plan) {
		return rows, nil
	}
	if len(j.parts) == 0 && len(j.Plan.PartitionBy) == 0 && j.table == nil { // readers need a file to learn the columns from
		empty := newFileSet(j.files, j.Plan, 1)
		if err := empty.open(ctx, ""); err != nil {
			return 0, err
		}
		if err := empty.finish(); err != nil {
			return 0, err
		}
		j.parts = empty.parts
	}
	visible := make([]string, len(j.parts))
	if hasFinalNames(j.Plan) {
		for i, p := range j.parts {
			visible[i] = j.Plan.URL + p.name
		}
		return rows, j.commitTable(ctx, visible)
	}
	group, moving := errgroup.WithContext(ctx)
	group.SetLimit(parallelRequests)
	for i, p := range j.parts {
		group.Go(func() error {
			if moving.Err() != nil {
				return context.Cause(moving)
			}
			// A request in flight is not cancelled, because the store could then apply it after the cleanup.
			visible[i] = fmt.Sprintf("%s%spart-%05d-%s%s", j.Plan.URL, p.partition, i, j.Plan.ID, extension(j.Plan.Format))
			if j.table != nil { // OVERWRITE must not mistake the file for a part.
				visible[i] = j.Plan.URL + p.partition + iceberg.DataFileName(i, j.Plan.ID)
				return j.moveIntoTable(context.WithoutCancel(ctx), j.Plan.URL+p.name, visible[i])
			}
			return j.files.Move(context.WithoutCancel(ctx), j.Plan.URL+p.name, visible[i])
		})
	}
	if err := group.Wait(); err != nil {
		if left := removeAll(ctx, j.files, slices.DeleteFunc(visible, func(url string) bool { return url == "" })); left != nil {
			return 0, sqlstate.New(sqlstate.IOError, "a part of the rows may be left in %s: %w", j.Plan.URL, err).
				WithHint("Remove the files that have %s in their names.", j.Plan.ID)
		}
		return 0, err
	}
	if j.table != nil {
		return rows, j.commitTable(ctx, visible)
	}
	if err := removeAll(ctx, j.files, j.replaced()); err != nil {
		return 0, sqlstate.New(sqlstate.IOError, "the new files in %s are complete, but old ones are left: %w", j.Plan.URL, err).
			WithHint("Run the statement again.")
	}
	return rows, nil
}

// replaced returns the old files that the recorded ones replace.
func (j *Job) replaced() []string {
	if j.existing != OverwritePartitions {
		return j.old
	}
	written := map[string]bool{}
	for _, p := range j.parts {
		written[j.Plan.URL+p.partition] = true
	}
	return slices.DeleteFunc(slices.Clone(j.old), func(url string) bool { return !written[strings.TrimSuffix(url, path.Base(url))] })
}

// Close removes the statement's files that are not part of its result, even if ctx has ended.
func (j *Job) Close(ctx context.Context) error {
	ctx = j.creds.Context(ctx)
	if !isFolder(j.Plan) {
		return nil
	}
	if hasFinalNames(j.Plan) {
		return j.removeOrphans(ctx)
	}
	if err := removeAll(ctx, j.files, []string{markerURL(j.Plan)}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	entries, err := j.files.ListFolder(ctx, j.Plan.URL, hiddenPrefix(j.Plan)+"*", nil)
	if err != nil {
		return err
	}
	urls := make([]string, len(entries))
	for i, e := range entries {
		urls[i] = e.URL
	}
	return removeAll(ctx, j.files, urls)
}

// removeAll removes files, even if ctx has ended. It stops at the first failure.
func removeAll(ctx context.Context, files *store.Store, urls []string) error {
	group, ctx := errgroup.WithContext(context.WithoutCancel(ctx))
	group.SetLimit(parallelRequests)
	for _, url := range urls {
		group.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
			defer cancel()
			return files.Remove(ctx, url)
		})
	}
	return group.Wait()
}

func isFolder(plan *planner.FileWrite) bool       { return strings.HasSuffix(plan.URL, "/") }
func hiddenPrefix(plan *planner.FileWrite) string { return ".skein-" + plan.ID + "-" }
func markerURL(plan *planner.FileWrite) string    { return plan.URL + hiddenPrefix(plan) + "running" }

func tooManyFiles() error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "COPY TO would write more than %d files", store.MaxFiles).
		WithHint("Partition by columns with fewer distinct values.")
}

// extension returns the file name suffix from which readers detect the format.
func extension(f planner.FileFormat) string {
	name := f.Name
	switch writer.Format(name) {
	case writer.Parquet:
		return ".parquet"
	case writer.Feather:
		return ".arrow"
	case writer.Arrow:
		name = "arrows"
	case writer.JSON:
		if !f.Array {
			name = "jsonl"
		}
	case writer.Spreadsheet:
		name = "csv"
	}
	return "." + name + map[writer.Compression]string{writer.Gzip: ".gz", writer.Zstd: ".zst"}[writer.Compression(f.Compression)]
}

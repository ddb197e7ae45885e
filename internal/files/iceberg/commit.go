package iceberg

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"skein/sqlstate"
)

const (
	// commitAttempts bounds the retries of a commit that conflicts with other writers.
	commitAttempts = 50
	// finishTimeout bounds each step that a cancellation does not interrupt.
	finishTimeout = time.Minute
	// loggedVersions is the length of a table's list of earlier metadata files.
	loggedVersions = 100
)

// commit is the state of adding one snapshot to a table.
type commit struct {
	*Append
	id                 int64
	manifests          []manifestFile // that the snapshot adds
	files, rows, bytes int64
	written            []string // the manifests and the manifest lists
	list               string   // of the last attempt
	// inDoubt says that a metadata file with the snapshot may exist or may yet appear.
	inDoubt bool
}

// Commit adds files to the table as one snapshot. If another writer commits first, it retries on the newest metadata.
//
// An error with the code UnknownTxnOutcome means that the table may have the files. After any other error it does not,
// and the caller removes them.
func (a *Append) Commit(ctx context.Context, files []NewFile) error {
	if a.exists && len(files) == 0 && !a.to.Overwrite {
		return nil
	}
	c := &commit{Append: a, id: 1 + rand.Int64N(math.MaxInt64)}
	err := c.addFiles(ctx, files)
	if err == nil && a.to.Overwrite {
		err = c.removeFiles(ctx)
	}
	if err == nil {
		err = c.run(ctx)
	}
	if err != nil && c.inDoubt {
		return sqlstate.New(sqlstate.UnknownTxnOutcome, "it is not known whether the Iceberg table %s has received the rows: %w", a.name, err).
			WithHint("Before you run the statement again, check whether the table has snapshot %d.", c.id)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finishTimeout)
	defer cancel()
	for _, url := range c.written {
		if err != nil || url != c.list && !slices.ContainsFunc(c.manifests, func(m manifestFile) bool { return m.Path == url }) {
			_ = a.store.Remove(ctx, url) // A file that no snapshot names does no harm.
		}
	}
	return err
}

// addFiles writes the manifests of the new files.
func (c *commit) addFiles(ctx context.Context, files []NewFile) error {
	entries := make([]manifestEntry, len(files))
	group, reading := errgroup.WithContext(ctx)
	group.SetLimit(parallelReads)
	for i, f := range files {
		group.Go(func() error {
			file, err := c.describe(reading, f)
			if err == nil { // The entry inherits its sequence number, so that every attempt can use it.
				entries[i] = manifestEntry{Status: statusAdded, SnapshotID: &c.id, File: *file}
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	bySigns := map[string][]manifestEntry{} // so that each manifest has bounds
	for _, e := range entries {
		var signs []byte
		for _, p := range c.spec.Fields {
			if id, ok := e.File.Partition[partitionAvroName(p)].([]byte); ok && c.holdsUUIDs(p) {
				signs = append(signs, uuidSigns(id))
			} else {
				signs = append(signs, 0)
			}
		}
		bySigns[string(signs)] = append(bySigns[string(signs)], e)
	}
	for _, entries := range bySigns {
		if err := c.writeManifest(ctx, entries); err != nil {
			return err
		}
	}
	return nil
}

func (c *commit) writeManifest(ctx context.Context, entries []manifestEntry) error {
	var rows int64
	for _, e := range entries {
		rows, c.bytes = rows+e.File.Rows, c.bytes+e.File.Size
	}
	c.files, c.rows = c.files+int64(len(entries)), c.rows+rows
	data, err := encodeAvro(manifestSchema(c.partitionSchema), object{
		"schema": c.schema, "schema-id": c.schema.ID, "partition-spec": c.spec.Fields, "partition-spec-id": c.spec.ID,
		"format-version": writtenVersion, "content": "data",
	}, entries)
	if err != nil {
		return fmt.Errorf("encoding a manifest: %w", err)
	}
	m := manifestFile{
		Path: c.newManifestURL(), Length: int64(len(data)), SpecID: c.spec.ID, SnapshotID: c.id,
		AddedFiles: new(int32(len(entries))), ExistingFiles: new(int32), DeletedFiles: new(int32),
		AddedRows: &rows, ExistingRows: new(int64), DeletedRows: new(int64),
	}
	f, err := parseAvro(m.Path, data)
	if err != nil {
		return err
	}
	m.Partitions, err = c.summarize(ctx, f, c.spec)
	if err != nil {
		return err
	}
	c.manifests = append(c.manifests, m)
	return c.replace(ctx, m.Path, data)
}

func (c *commit) newManifestURL() string {
	url := c.folder + metadataFolder + uuid.NewString() + "-m0.avro"
	c.written = append(c.written, url)
	return url
}

func (c *commit) replace(ctx context.Context, url string, data []byte) error {
	upload, err := c.store.Create(ctx, url)
	if err != nil {
		return err
	}
	defer upload.Abort()
	if _, err := upload.Write(data); err != nil {
		return err
	}
	return upload.Commit()
}

func (c *commit) run(ctx context.Context) error {
	try := c.tryFolder
	if c.to.Catalog != nil {
		try = c.tryCatalog
	}
	for attempt := 1; attempt <= commitAttempts; attempt++ {
		if won, err := try(ctx); won || err != nil {
			return err
		}
		select {
		case <-time.After(rand.N(time.Duration(attempt) * 10 * time.Millisecond)):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return sqlstate.New(sqlstate.SerializationFailure, "other writers have committed to the Iceberg table %s first, %d times", c.name, commitAttempts).
		WithHint("Run the statement again.")
}

// checkUnchanged returns the table to commit to, if the files are still valid for it. m is nil for no table.
func (c *commit) checkUnchanged(m *metadata) (*metadata, error) {
	if m == nil && !c.exists {
		return c.base, nil
	}
	if m != nil && (m.UUID == c.base.UUID || !c.exists && (c.to.Catalog == nil || m.Location == c.base.Location)) {
		if c.to.Overwrite && !reflect.DeepEqual(m.CurrentSnapshot, c.base.CurrentSnapshot) {
			return nil, c.overtaken()
		}
		if s, p, err := m.defaults(); err != nil || reflect.DeepEqual(s, c.schema) && reflect.DeepEqual(p, c.spec) {
			return m, cmp.Or(err, c.checkWritable(m))
		}
	}
	return nil, sqlstate.New(sqlstate.SerializationFailure, "another writer has created, altered or dropped the Iceberg table %s during the statement", c.name).
		WithHint("Run the statement again.")
}

func (a *Append) overtaken() error {
	return sqlstate.New(sqlstate.SerializationFailure, "another writer has changed the rows of the Iceberg table %s during the overwrite", a.name).
		WithHint("Run the statement again.")
}

// liveManifests returns the manifests that have files of a snapshot.
func (c *commit) liveManifests(ctx context.Context, s *snapshot) ([]manifestFile, error) {
	old := unsupported(c.name, "appending to a snapshot of format version 1 without a manifest list or its counts")
	if s.ManifestList == "" {
		return nil, old
	}
	list, err := readManifestList(ctx, c.store, s, storePath(s.ManifestList))
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(list, func(m manifestFile) bool {
		return m.AddedFiles == nil || m.AddedRows == nil || m.ExistingFiles == nil || m.ExistingRows == nil
	}) {
		return nil, old
	}
	// A writer that records no counts leaves all three at 0.
	return slices.DeleteFunc(list, func(m manifestFile) bool {
		return *m.AddedFiles == 0 && *m.ExistingFiles == 0 && m.DeletedFiles != nil && *m.DeletedFiles > 0
	}), nil
}

// writeList writes the manifest list of the snapshot.
func (c *commit) writeList(ctx context.Context, m *metadata, parent *snapshot, sequence int64) error {
	list := slices.Clone(c.manifests)
	for i := range list {
		list[i].Sequence, list[i].MinSequence = sequence, sequence
	}
	header := object{"snapshot-id": c.id, "parent-snapshot-id": nil, "sequence-number": sequence, "format-version": writtenVersion}
	if parent != nil {
		header["parent-snapshot-id"] = parent.ID
	}
	if parent != nil && !c.to.Overwrite {
		earlier, err := c.liveManifests(ctx, parent)
		if err != nil {
			return err
		}
		list = append(list, earlier...)
	}
	if len(list) > maxManifests {
		return tooMany(c.name, maxManifests, "manifests")
	}
	if err := c.fillSummaries(ctx, m, list); err != nil {
		return err
	}
	data, err := encodeAvro(manifestListSchema, header, list)
	if err != nil {
		return fmt.Errorf("encoding a manifest list: %w", err)
	}
	c.list = fmt.Sprintf("%s%ssnap-%d-%s.avro", c.folder, metadataFolder, c.id, uuid.NewString())
	c.written = append(c.written, c.list)
	return c.replace(ctx, c.list, data)
}

// summary returns the snapshot's summary. It has only the totals that the parent has.
func (c *commit) summary(parent *snapshot) map[string]string {
	summary := map[string]string{"operation": "append", "engine-name": "skein"}
	if c.to.Overwrite && parent != nil {
		for _, name := range []string{"deleted-data-files", "deleted-records", "removed-files-size", "removed-delete-files", "removed-position-deletes", "removed-equality-deletes"} {
			if _, what, _ := strings.Cut(name, "-"); parent.Summary["total-"+what] != "" {
				summary[name] = parent.Summary["total-"+what]
			}
		}
		summary["operation"], parent = "overwrite", nil
	}
	added := map[string]int64{"data-files": c.files, "records": c.rows, "files-size": c.bytes, "delete-files": 0, "position-deletes": 0, "equality-deletes": 0}
	for name, n := range added {
		if n > 0 {
			summary["added-"+name] = strconv.FormatInt(n, 10)
		}
		if parent != nil {
			before, err := strconv.ParseInt(parent.Summary["total-"+name], 10, 64)
			if n += before; err != nil {
				continue
			}
		}
		summary["total-"+name] = strconv.FormatInt(n, 10)
	}
	return summary
}

// nextSnapshot writes a manifest list, and returns the snapshot that follows the current one.
func (c *commit) nextSnapshot(ctx context.Context, m *metadata) (*snapshot, error) {
	parent, err := m.snapshot(nil)
	if err != nil {
		return nil, err
	}
	s := snapshot{ID: c.id, Sequence: m.LastSequence + 1, SchemaID: &c.schema.ID, Summary: c.summary(parent)}
	if err := c.writeList(ctx, m, parent, s.Sequence); err != nil {
		return nil, err
	}
	s.ManifestList, s.Timestamp = c.list, max(time.Now().UnixMilli(), m.LastUpdated)
	if parent != nil {
		s.Parent = &parent.ID
	}
	return &s, nil
}

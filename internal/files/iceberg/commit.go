package iceberg

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"skein/internal/files/lake"
	"skein/sqlstate"
)

const (
	// commitAttempts bounds the races for a version that one commit may lose.
	commitAttempts = 50
	// finishTime bounds each of the steps that a cancellation does not end.
	finishTime = time.Minute
	// loggedVersions is the length of a table's list of earlier metadata files.
	loggedVersions = 100
)

// commit is one snapshot on its way into a table.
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

// Commit adds files to the table as one snapshot. It creates the next metadata file, and
// starts again from that file if another writer was faster.
//
// An error with the code UnknownTxnOutcome means that the table may have the files. After any
// other error it does not, and the caller removes them.
func (a *Append) Commit(ctx context.Context, files []NewFile) error {
	if a.exists && len(files) == 0 {
		return nil
	}
	c := &commit{Append: a, id: 1 + rand.Int64N(math.MaxInt64)}
	err := c.addFiles(ctx, files)
	if err == nil {
		err = c.run(ctx)
	}
	if err != nil && c.inDoubt {
		return sqlstate.New(sqlstate.UnknownTxnOutcome, "it is not known whether the Iceberg table %s has received the rows: %w", a.folder, err).
			WithHint("Before you run the statement again, check whether the table has snapshot %d.", c.id)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finishTime)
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
	var partition []object
	for _, p := range c.spec.Fields {
		partition = append(partition, optional(p.ID, partitionAvroName(p), partitionAvroType(&c.schema.Fields[c.sourceOf(p)])))
	}
	data, err := encodeAvro(manifestSchema(partition), object{
		"schema": c.schema, "schema-id": c.schema.ID, "partition-spec": c.spec.Fields, "partition-spec-id": c.spec.ID,
		"format-version": writtenVersion, "content": "data",
	}, entries)
	if err != nil {
		return fmt.Errorf("encoding a manifest: %w", err)
	}
	m := manifestFile{
		Path: c.folder + metadataFolder + uuid.NewString() + "-m0.avro", Length: int64(len(data)), SpecID: c.spec.ID, SnapshotID: c.id,
		AddedFiles: new(int32(len(entries))), ExistingFiles: new(int32), DeletedFiles: new(int32),
		AddedRows: &rows, ExistingRows: new(int64), DeletedRows: new(int64),
	}
	f, err := parseAvro(m.Path, data)
	if err != nil {
		return err
	}
	if m.Partitions, err = c.summarize(ctx, f, c.spec); err != nil {
		return err
	}
	c.manifests, c.written = append(c.manifests, m), append(c.written, m.Path)
	return c.replace(ctx, m.Path, data)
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
	for attempt := 1; attempt <= commitAttempts; attempt++ {
		m, number, err := c.latest(ctx)
		if err != nil {
			return err
		}
		if m, err = c.checkUnchanged(m); err != nil {
			return err
		}
		next, err := c.nextMetadata(ctx, m, number)
		if err == nil && attempt == 1 {
			err = c.checkExclusive(ctx)
		}
		if err != nil {
			return err
		}
		if won, err := c.publish(ctx, c.versionURL(number+1), next); err != nil {
			return err
		} else if won {
			c.updateHint(ctx, number+1)
			return nil
		}
		select {
		case <-time.After(rand.N(time.Duration(attempt) * 10 * time.Millisecond)):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return sqlstate.New(sqlstate.SerializationFailure, "other writers have committed to the Iceberg table %s first, %d times", c.folder, commitAttempts).
		WithHint("Run the statement again.")
}

// checkUnchanged returns the table to add to, if the files still suit it. m is nil for no table.
func (c *commit) checkUnchanged(m *metadata) (*metadata, error) {
	if m == nil && !c.exists {
		return c.base, nil
	}
	if m != nil && (!c.exists || m.UUID == c.base.UUID) {
		if s, p, err := m.defaults(); err != nil || reflect.DeepEqual(s, c.schema) && reflect.DeepEqual(p, c.spec) {
			return m, err
		}
	}
	return nil, sqlstate.New(sqlstate.SerializationFailure, "another writer has created, altered or dropped the Iceberg table %s during the statement", c.folder).
		WithHint("Run the statement again.")
}

// checkExclusive fails if the store overwrites a file that must be new. Concurrent commits would
// then replace each other.
func (c *commit) checkExclusive(ctx context.Context) error {
	err := c.store.WriteNew(ctx, c.list, []byte("\n"))
	if err == nil {
		return unsupported(c.folder, "committing to an object store that ignores the header If-None-Match")
	} else if sqlstate.CodeOf(err) == sqlstate.DuplicateFile {
		return nil
	}
	return err
}

// publish creates a metadata file, and reports whether the file is this commit's.
func (c *commit) publish(ctx context.Context, url string, data []byte) (won bool, err error) {
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	// A request that has started runs to its end, so that its outcome is known.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finishTime)
	defer cancel()
	for attempt := 1; ; attempt++ {
		if err = c.store.WriteNew(ctx, url, data); err == nil {
			return true, nil
		}
		found, readErr := readFile(ctx, c.store, url)
		if readErr == nil {
			c.inDoubt = false
			return bytes.Equal(found, data), nil
		}
		code, missing := sqlstate.CodeOf(err), sqlstate.CodeOf(readErr) == sqlstate.UndefinedFile
		refused := code == sqlstate.InsufficientPrivilege || code == sqlstate.DiskFull
		c.inDoubt = c.inDoubt || !missing || !refused
		if !missing || code != sqlstate.DuplicateFile || attempt == 10 {
			return false, err
		}
		time.Sleep(time.Duration(attempt) * 20 * time.Millisecond) // Another request for the name is in progress.
	}
}

// updateHint writes the newest version to the hint, for readers that do not look further. The
// commit stands without it.
func (c *commit) updateHint(ctx context.Context, number int64) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finishTime)
	defer cancel()
	// The hint of a later commit may have been overwritten just now.
	for newer := true; newer; number++ {
		if c.replace(ctx, c.folder+metadataFolder+hintName, strconv.AppendInt(nil, number, 10)) != nil {
			return
		}
		newer, _ = c.store.Exists(ctx, c.versionURL(number+1))
	}
}

// writeList writes the manifest list of the snapshot.
func (c *commit) writeList(ctx context.Context, m *metadata, parent *snapshot, sequence int64) error {
	list := slices.Clone(c.manifests)
	for i := range list {
		list[i].Sequence, list[i].MinSequence = sequence, sequence
	}
	header := object{"snapshot-id": c.id, "parent-snapshot-id": nil, "sequence-number": sequence, "format-version": writtenVersion}
	if parent != nil {
		old := unsupported(c.folder, "appending to a snapshot of format version 1 without a manifest list or its counts")
		if parent.ManifestList == "" {
			return old
		}
		earlier, err := readManifestList(ctx, c.store, parent, storePath(parent.ManifestList))
		switch {
		case err != nil:
			return err
		case len(earlier)+len(list) > maxManifests:
			return tooMany(c.folder, maxManifests, "manifests")
		case slices.ContainsFunc(earlier, func(m manifestFile) bool { return m.AddedFiles == nil || m.AddedRows == nil }):
			return old
		}
		list, header["parent-snapshot-id"] = append(list, earlier...), parent.ID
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

// nextMetadata writes a manifest list, and returns the metadata that follows version number.
// It keeps all that it does not know of.
func (c *commit) nextMetadata(ctx context.Context, m *metadata, number int64) ([]byte, error) {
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
		total, _ := strconv.Atoi(s.Summary["total-data-files"])
		if total > lake.MaxFiles {
			return nil, tooMany(c.folder, lake.MaxFiles, "data files")
		}
	}
	var all map[string]json.RawMessage
	var lists struct {
		Snapshots   []json.RawMessage                     `json:"snapshots"`
		SnapshotLog []json.RawMessage                     `json:"snapshot-log"`
		MetadataLog []json.RawMessage                     `json:"metadata-log"`
		Refs        map[string]map[string]json.RawMessage `json:"refs"`
	}
	if err := errors.Join(json.Unmarshal(m.text, &all), json.Unmarshal(m.text, &lists)); err != nil {
		return nil, damaged(m.name, "%v", err)
	}
	encode := func(value any) json.RawMessage {
		text, failure := json.Marshal(value)
		err = errors.Join(err, failure)
		return text
	}
	refs := map[string]map[string]json.RawMessage{}
	maps.Copy(refs, lists.Refs)
	if refs["main"] == nil {
		refs["main"] = map[string]json.RawMessage{"type": encode("branch")}
	}
	refs["main"]["snapshot-id"] = encode(s.ID)
	all["refs"], all["current-snapshot-id"] = encode(refs), encode(s.ID)
	all["last-sequence-number"], all["last-updated-ms"] = encode(s.Sequence), encode(s.Timestamp)
	all["snapshots"] = encode(append(lists.Snapshots, encode(s)))
	all["snapshot-log"] = encode(append(lists.SnapshotLog, encode(object{"snapshot-id": s.ID, "timestamp-ms": s.Timestamp})))
	if number > 0 {
		log := append(lists.MetadataLog, encode(object{"metadata-file": m.name, "timestamp-ms": m.LastUpdated}))
		all["metadata-log"] = encode(log[max(0, len(log)-loggedVersions):])
	}
	text := encode(all)
	if len(text) > MaxMetadataBytes {
		return nil, tooLarge(c.folder)
	}
	return text, err
}

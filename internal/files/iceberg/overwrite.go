package iceberg

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
)

// removeFiles writes manifests that list all files of the base snapshot as deleted. Other writers
// need these entries to detect conflicts, and to remove the files when the snapshot expires.
func (c *commit) removeFiles(ctx context.Context) error {
	parent, err := c.base.snapshot(nil)
	if parent == nil {
		return err
	}
	list, err := c.liveManifests(ctx, parent)
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelReads)
	for i := range list {
		url := c.newManifestURL()
		group.Go(func() error { return c.copyAsDeleted(ctx, &list[i], url) })
	}
	err = group.Wait()
	c.manifests = slices.Concat(c.manifests, list)
	return err
}

// copyAsDeleted writes the live entries of a manifest to url, and updates m to describe the copy. The copy has the
// manifest's own schema, so it preserves fields that Skein does not support.
func (c *commit) copyAsDeleted(ctx context.Context, m *manifestFile, url string) error {
	f, err := readAvro(ctx, c.store, storePath(m.Path))
	if err != nil {
		return err
	}
	schema, header := object{}, object{}
	if err := json.Unmarshal(f.Metadata()["avro.schema"], &schema); err != nil {
		return damaged(m.Path, "%v", err)
	}
	for key, value := range f.Metadata() {
		if !strings.HasPrefix(key, "avro.") {
			header[key] = string(value)
		}
	}
	var entries []object
	if err := each(ctx, f, func(entry *object) error {
		if e := *entry; e["status"] != int32(statusDeleted) {
			e["status"], e["snapshot_id"] = int32(statusDeleted), c.id
			for _, name := range []string{"sequence_number", "file_sequence_number"} {
				if value, ok := e[name]; ok && value == nil { // It is inherited.
					e[name] = m.Sequence
				}
			}
			entries = append(entries, e)
		}
		return nil
	}); err != nil {
		return err
	}
	data, err := encodeAvro(schema, header, entries)
	if err != nil {
		return fmt.Errorf("encoding a copy of %s: %w", m.Path, err)
	}
	*m = manifestFile{
		Path: url, Length: int64(len(data)), SpecID: m.SpecID, Content: m.Content, SnapshotID: c.id, Partitions: m.Partitions,
		AddedFiles: new(int32), ExistingFiles: new(int32), DeletedFiles: new(int32(len(entries))),
		AddedRows: new(int64), ExistingRows: new(int64), DeletedRows: new(*m.AddedRows + *m.ExistingRows),
	}
	return c.replace(ctx, url, data)
}

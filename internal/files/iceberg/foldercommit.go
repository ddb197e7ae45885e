package iceberg

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"strconv"
	"time"

	"skein/sqlstate"
)

// tryFolder makes one attempt to commit by creating the next metadata file.
func (c *commit) tryFolder(ctx context.Context) (won bool, err error) {
	m, number, err := c.latest(ctx)
	if err != nil {
		return false, err
	}
	if m, err = c.checkUnchanged(m); err != nil {
		return false, err
	}
	first := c.list == ""
	next, err := c.nextMetadata(ctx, m, number)
	if err == nil && first {
		err = c.checkExclusive(ctx)
	}
	if err != nil {
		return false, err
	}
	if won, err = c.publish(ctx, c.versionURL(number+1), next); won {
		c.updateHint(ctx, number+1)
	}
	return won, err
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

// publish creates a metadata file, and reports whether the file of that name belongs to this commit.
func (c *commit) publish(ctx context.Context, url string, data []byte) (won bool, err error) {
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	// The request is not cancelled in flight, so that its outcome is known.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finishTimeout)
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

// updateHint writes the newest version to the hint file, for readers that rely on it. The commit is valid without it.
func (c *commit) updateHint(ctx context.Context, number int64) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finishTimeout)
	defer cancel()
	// The hint of a later commit may have been overwritten just now.
	for newer := true; newer; number++ {
		if c.replace(ctx, c.folder+metadataFolder+hintName, strconv.AppendInt(nil, number, 10)) != nil {
			return
		}
		newer, _ = c.store.Exists(ctx, c.versionURL(number+1))
	}
}

// nextMetadata writes a manifest list, and returns the metadata that follows version number. It preserves unknown
// fields.
func (c *commit) nextMetadata(ctx context.Context, m *metadata, number int64) ([]byte, error) {
	s, err := c.nextSnapshot(ctx, m)
	if err != nil {
		return nil, err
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

package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/cmd/skein/internal/backupstore"
	"skein/internal/base/compat"
	"skein/internal/proto/archiveproto"
	"skein/internal/proto/staging"
	"skein/internal/schema/minversion"
	"skein/sqlstate"
)

// format is the version of the archive's documents and layout. It also changes when an older release would misread
// the catalog's JSON in a body. Each document has the lowest format that holds it.
const (
	firstFormat  = 1
	secondFormat = 2 // a record that defines numerics, addresses, oids, a sort key or a keyless index, or has a bundle
	format       = 3 // a record that states the compatibility version of its definitions
)

// format returns the lowest format that holds a body. A reader of later rows has met their definition, here or in a base backup.
func (b *Body) format() int {
	if b.neededVersion() != 0 {
		return format
	}
	if slices.ContainsFunc(b.files(), File.Bundled) {
		return secondFormat
	}
	for _, v := range b.Versions {
		relations := slices.Concat(v.Tables.Changed, v.Views.Changed)
		newTypes := staging.HasNumerics(relations, v.Objects.Changed) || staging.HasNetworks(relations, v.Objects.Changed) ||
			staging.HasOIDs(relations, v.Objects.Changed)
		if newTypes || slices.ContainsFunc(v.Tables.Changed, hasNewOptions) || slices.ContainsFunc(v.Objects.Changed, (*catalog.Object).IsMacro) {
			return secondFormat
		}
	}
	return firstFormat
}

func (b *Body) neededVersion() (version int) {
	for _, v := range b.Versions {
		version = max(version, minversion.Of(slices.Concat(v.Tables.Changed, v.Views.Changed), v.Objects.Changed))
		version = max(version, minversion.OfSettings(v.Policy.OrInitial().Settings...))
	}
	return version
}

// hasNewOptions reports whether release 0.5 would lose a part of a table's definition.
func hasNewOptions(t *catalog.Table) bool {
	return t.HasSortKey() || t.AllReplicas || slices.ContainsFunc(t.Indexes, catalog.Index.Keyless)
}

// File is an Arrow file with rows.
type File = backupstore.File

// Record is one entry of the log. It has everything that changed in (After, UpTo].
type Record struct {
	Header
	Body
	// Encrypted is set when the record is read.
	Encrypted bool

	sealed []byte // what Append has tried to write
}

// Header is the part of a record that is never encrypted.
type Header struct {
	Chain   string `json:"chain"`
	Cluster string `json:"cluster"`
	// Fingerprint stands for the follower's settings that may not change within a chain.
	Fingerprint string `json:"fingerprint,omitempty"`
	After       int64  `json:"after"`
	UpTo        int64  `json:"up_to"`
	Gaps        []Gap  `json:"gaps,omitempty"`
	// Final says that the follower wrote the record as it stopped.
	Final bool `json:"final,omitempty"`
	// Hold is the moment of a base backup that has begun and is not known to have ended, or 0. All followers keep its history.
	Hold int64 `json:"hold,omitempty"`

	// Append sets the other fields.

	Format int   `json:"archive_format"`
	Number int64 `json:"number"`
	// NeededVersion is the lowest compatibility version that can hold the definitions in the body, or 0 before format 3.
	NeededVersion int `json:"needed_version,omitempty"`
	// Previous is the checksum of the record before, and "" at the start of a chain.
	Previous string `json:"previous,omitempty"`
	// Since is the latest record up to this one that starts the chain, has gaps, or follows a lost record.
	Since int64 `json:"since"`
	// Files are the objects that hold the files of the body.
	Files []File `json:"files,omitempty"`
	// FilesBefore counts the files of the chain's earlier records.
	FilesBefore int64 `json:"files_before"`

	checksum string
}

// Gap says that the moments strictly between two moments cannot be restored.
type Gap struct {
	After  int64 `json:"after"`
	Before int64 `json:"before"`
}

// Body is the part of a record that is encrypted if the location is.
type Body struct {
	Versions  []archiveproto.Version  `json:"versions,omitempty"`
	Positions []archiveproto.Position `json:"positions,omitempty"`
	Resets    []archiveproto.Reset    `json:"resets,omitempty"`
	Tables    []Table                 `json:"tables,omitempty"`
	// Losses are the gaps of single tables. Release 0.5 neither writes nor reads them.
	Losses []Loss `json:"losses,omitempty"`
	// Reasons explain the gaps, or the start of a chain.
	Reasons []string `json:"reasons,omitempty"`
}

// Table has the rows of one table in a record.
type Table struct {
	ID      catalog.TableID `json:"id"`
	Copies  []Copy          `json:"copies,omitempty"`
	Changes []Changes       `json:"changes,omitempty"`
}

// Copy has all rows of a table at a moment. It supersedes everything up to that moment.
type Copy struct {
	At      int64  `json:"at"`
	Columns []int  `json:"columns"` // their ids
	Files   []File `json:"files,omitempty"`
}

// Changes has the rows that were inserted and deleted in (After, UpTo].
type Changes struct {
	After   int64  `json:"after"`
	UpTo    int64  `json:"up_to"`
	Columns []int  `json:"columns"` // the ids of those after _change and _commit_time
	Files   []File `json:"files,omitempty"`
	Inserts int64  `json:"inserts"`
	Deletes int64  `json:"deletes"`
}

func (b *Body) files() (files []File) {
	for _, t := range b.Tables {
		for _, c := range t.Copies {
			files = append(files, c.Files...)
		}
		for _, c := range t.Changes {
			files = append(files, c.Files...)
		}
	}
	return files
}

// objects is files, but has each bundle once in place of its files.
func (b *Body) objects() (objects []File) {
	seen := map[File]bool{}
	for _, f := range b.files() {
		if object := f.Object(); !f.Bundled() || !seen[object] {
			seen[object], objects = true, append(objects, object)
		}
	}
	return objects
}

// follows reports whether h was written as the successor of previous, in one chain.
func (h *Header) follows(previous *Header) bool {
	return h.Previous == previous.checksum && h.Number == previous.Number+1 && h.Chain == previous.Chain && h.After == previous.UpTo
}

func (h *Header) contains(after, upTo int64) bool {
	return h.After <= after && after <= upTo && upTo <= h.UpTo
}

func (h *Header) check(number int64) error {
	switch {
	case h.Number != number || number > maxNumber:
		return fmt.Errorf("it has the number %d", h.Number)
	case h.Chain == "":
		return errors.New("it names no chain")
	case h.After <= 0 || h.After > h.UpTo || h.UpTo == Latest:
		return errors.New("its moments are out of order")
	case h.Since < 1 || h.Since > number || h.Since < number && (h.Previous == "" || len(h.Gaps) > 0):
		return errors.New("it misstates where its span begins")
	case slices.ContainsFunc(h.Gaps, func(g Gap) bool { return !h.contains(g.After, g.Before) }):
		return errors.New("it has a gap outside its moments")
	}
	for _, f := range h.Files {
		if !strings.HasPrefix(f.Path, rowsFolder+digits(number)+"-") || !numberedName.MatchString(f.Path[len(rowsFolder):]) || f.Rows < 0 || f.Bytes < 0 {
			return fmt.Errorf("it cannot have the file %q", f.Path)
		}
	}
	return nil
}

func (r *Record) checkBody() error {
	if !slices.Equal(r.objects(), r.Files) {
		return errors.New("its header and its body list different files")
	}
	for _, f := range r.files() {
		if min(f.Rows, f.Bytes, f.Bundle.Offset) < 0 || f.Bytes > f.Object().Bytes-f.Bundle.Offset {
			return fmt.Errorf("it has a file that does not fit into %s", f.Path)
		}
	}
	last := r.After
	for _, v := range r.Versions {
		if !r.contains(last, v.At) {
			return errors.New("its versions of the catalog are out of order")
		}
		last = v.At
	}
	for _, t := range r.Tables {
		if slices.ContainsFunc(t.Copies, func(c Copy) bool { return !r.contains(c.At, c.At) }) ||
			slices.ContainsFunc(t.Changes, func(c Changes) bool { return !r.contains(c.After, c.UpTo) }) {
			return fmt.Errorf("it has rows of table %d outside its moments", t.ID)
		}
	}
	return nil
}

// readDocument reads the header of one of the archive's files. A newer format is no damage, so nothing works around it.
func (l *Log) readDocument(ctx context.Context, name string, header any) (*backupstore.Document, error) {
	text, err := l.store.Read(ctx, name)
	if err != nil {
		return nil, err
	}
	d, err := backupstore.ParseDocument(l.store.Root()+name, text)
	if err != nil {
		return nil, err
	}
	var version struct {
		Format int `json:"archive_format"`
		Needed int `json:"needed_version"`
	}
	switch err := d.Header(&version); {
	case err != nil:
		return nil, err
	case version.Format < 1:
		return nil, l.damaged(name, "states no format")
	case version.Format > format:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "%s%s has format %d, and this release reads formats up to %d", l.store.Root(), name, version.Format, format).
			WithHint("Use a newer release.")
	case version.Needed > compat.Version:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "%s%s needs compatibility version %d, and this release has version %d", l.store.Root(), name, version.Needed, compat.Version).
			WithHint("Use a newer release.")
	}
	return d, d.Header(header)
}

// writeDocument writes a file that has only a header.
func (l *Log) writeDocument(ctx context.Context, name string, header any) error {
	text, err := l.store.Seal(header, struct{}{})
	if err != nil {
		return err
	}
	return l.store.Write(ctx, name, text)
}

// read reads a record. With backupstore.ErrNoKey it still returns the header.
func (l *Log) read(ctx context.Context, number int64, withBody bool) (*Record, error) {
	r, name := &Record{}, recordPath(number)
	d, err := l.readDocument(ctx, name, &r.Header)
	if err != nil {
		return nil, err
	}
	r.checksum, r.Encrypted = d.SHA256, d.Encrypted()
	if err = r.check(number); err == nil && withBody {
		if err := l.store.Body(d, &r.Body); err != nil {
			return r, err
		}
		err = r.checkBody()
	}
	if err != nil {
		return nil, l.damaged(name, "cannot be used: %v", err)
	}
	return r, nil
}

func (l *Log) header(ctx context.Context, number int64) (*Header, error) {
	r, err := l.read(ctx, number, false)
	if err != nil {
		return nil, err
	}
	return &r.Header, nil
}

func (l *Log) unlinked(number int64) error {
	return l.damaged(recordPath(number), "does not continue what precedes it")
}

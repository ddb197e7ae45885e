package iceberg

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/files/lake"
	"skein/internal/files/store"
	"skein/sqlstate"
)

const (
	maxManifests = lake.MaxFiles
	// parallelReads is how many manifests or footers are read at a time.
	parallelReads = 8
	// itemBytes is the assumed memory of a snapshot in the metadata, and of an entry of a manifest list.
	itemBytes = 1024
)

// snapshotReader reads the manifests of one snapshot.
type snapshotReader struct {
	*metadata
	store  *store.Store
	fields []lake.Field
	by     lake.Selection
	// In a moved table, paths that start with from are read under to.
	from, to string
	// keys are the fields of the selected equality deletes.
	keys []int32
}

// scope determines which deletes apply to which data files.
type scope struct {
	sequence  int64
	partition string
}

type dataFile struct {
	lake.DataFile
	scope
	path string // as the manifest has it
	// identities has the values of identity partitions, as Avro has them.
	identities byField[any]
}

// batch holds the selected files among some entries of a manifest.
type batch struct {
	data    []dataFile
	deletes []deleteFile
	skipped int // data files
}

// describe reads a snapshot up to its manifest list. movable says that m.name is a file, whose folder may have been moved.
func (m *metadata) describe(ctx context.Context, s *store.Store, at *int64, movable bool) (*lake.Snapshot, error) {
	current, err := m.snapshot(at)
	if err != nil {
		return nil, err
	}
	schemaID := m.CurrentSchema
	if at != nil && current.SchemaID != nil {
		schemaID = *current.SchemaID
	}
	schema, err := m.schema(schemaID)
	if err != nil {
		return nil, err
	}
	if len(schema.Fields) == 0 {
		return nil, unsupported(m.name, "a table without columns")
	}
	out := &lake.Snapshot{TableID: m.UUID, Label: "no snapshot", ByID: true}
	out.Fields, err = m.convert(schema.Fields)
	if err != nil || current == nil {
		return out, err
	}
	out.Label = fmt.Sprintf("snapshot %d", current.ID)
	w := &snapshotReader{metadata: m, store: s, fields: out.Fields}
	if movable {
		w.findMove(current)
	}
	list, err := w.manifestList(ctx, current)
	if err != nil {
		return nil, err
	}
	for i := range list {
		size := list[i].totals()
		out.Estimate.Files += size.Files
		out.Estimate.Rows += size.Rows
	}
	out.Bytes = itemBytes * (len(m.Snapshots) + len(list))
	out.List = func(ctx context.Context, by lake.Selection, into *lake.Snapshot) error {
		scan := &snapshotReader{metadata: m, store: s, fields: w.fields, by: by, from: w.from, to: w.to}
		return scan.list(ctx, list, schema.Fields, into)
	}
	return out, nil
}

// addLeaves adds the primitive fields that are in no list or map.
func addLeaves(leaves map[int32]lake.Field, fields []lake.Field) {
	for _, f := range fields {
		if f.Kind == lake.Leaf && !f.IsVariant() {
			leaves[f.ID] = f
		} else if f.Kind == lake.Struct {
			addLeaves(leaves, f.Children)
		}
	}
}

// constants returns the values that the identity partitions of a file give to leaves.
func (m *metadata) constants(f *dataFile, leaves map[int32]lake.Field) (out map[int32]lake.Value, _ error) {
	for _, p := range f.identities {
		leaf, ok := leaves[p.ID]
		if !ok {
			continue
		}
		if out == nil {
			out = map[int32]lake.Value{}
		}
		out[p.ID] = fromAvro(leaf.Type, p.Value)
		if out[p.ID] == nil && p.Value != nil {
			return nil, damaged(m.name, "the partition value of %s is no value of column %q", f.path, leaf.Name)
		}
	}
	return out, nil
}

// findMove detects a moved table. The old and the current metadata must both be in the usual metadata folder.
func (w *snapshotReader) findMove(s *snapshot) {
	first := s.ManifestList
	if first == "" && len(s.Manifests) > 0 {
		first = s.Manifests[0]
	}
	from := asFolder(storePath(w.Location))
	to, usual := strings.CutSuffix(w.name[:strings.LastIndexByte(w.name, '/')+1], "/"+metadataFolder)
	if own := w.Properties["write.metadata.path"]; own != "" && asFolder(storePath(own)) != from+metadataFolder {
		return
	}
	if usual && strings.HasPrefix(storePath(first), from+metadataFolder) {
		w.from, w.to = from, to+"/"
	}
}

// url returns the path of a location in the store.
func (w *snapshotReader) url(location string) string {
	url := storePath(location)
	if rest, ok := strings.CutPrefix(url, w.from); ok {
		return w.to + rest
	}
	return url
}

// specInHeader stands for the spec id of a manifest that is in no list.
const specInHeader = -1

func (w *snapshotReader) manifestList(ctx context.Context, s *snapshot) (list []manifestFile, err error) {
	switch {
	case s.ManifestList != "":
		if list, err = readManifestList(ctx, w.store, s, w.url(s.ManifestList)); err != nil {
			return nil, err
		}
	case s.Manifests == nil:
		return nil, damaged(w.name, "snapshot %d has no manifest list", s.ID)
	default:
		for _, path := range s.Manifests {
			list = append(list, manifestFile{Path: path, SpecID: specInHeader})
		}
	}
	slices.Reverse(list) // Writers put the newest first.
	return list, nil
}

func (w *snapshotReader) manifest(ctx context.Context, m *manifestFile, f avroFile, emit func(batch) error) error {
	defer f.Close()
	if m.SpecID == specInHeader {
		id, _ := strconv.ParseInt(string(f.Metadata()["partition-spec-id"]), 10, 32) // The first spec may have none.
		m.SpecID = int32(id)
	}
	p, err := w.spec(m.SpecID)
	if err != nil {
		return err
	}
	names, isDecimal, err := partitionNames(f, p)
	if err != nil {
		return err
	}
	values, live := make([]any, len(names)), 0
	var pending candidates
	err = each(ctx, f, func(e *manifestEntry) error {
		c := &e.File
		for i, name := range names {
			values[i] = c.Partition[name]
		}
		at := scope{m.Sequence, partitionKey(p, values, isDecimal)}
		switch {
		case e.Status == statusDeleted:
			return nil
		case e.Status != statusAdded && e.Status != statusExisting:
			return damaged(f.url, "an entry has the status %d", e.Status)
		case c.Path == "":
			return damaged(f.url, "an entry names no file")
		case len(c.Key) > 0:
			return encrypted(c.Path)
		case e.Sequence != nil:
			at.sequence = *e.Sequence
		case e.Status == statusExisting && m.Sequence != 0:
			return damaged(f.url, "the existing file %s has no sequence number", c.Path)
		}
		if live++; live%lake.BatchFiles == 0 {
			if err := emit(w.selectFiles(&pending)); err != nil {
				return err
			}
		}
		if c.Content != contentData {
			d, err := w.deleteFile(c, at, p)
			pending.deletes = append(pending.deletes, d)
			pending.partitions = append(pending.partitions, w.contents(&contentFile{}, p, values))
			return err
		}
		d, err := w.dataFile(c, p, values)
		d.scope = at
		pending.data = append(pending.data, d)
		return err
	})
	if err == nil {
		err = emit(w.selectFiles(&pending))
	}
	// An Avro file that was cut between two blocks looks complete.
	if err == nil && m.AddedFiles != nil && m.ExistingFiles != nil && live < int(*m.AddedFiles+*m.ExistingFiles) {
		err = damaged(f.url, "it has %d files instead of %d", live, *m.AddedFiles+*m.ExistingFiles)
	}
	return err
}

func (w *snapshotReader) dataFile(c *contentFile, p *spec, partition []any) (dataFile, error) {
	d := dataFile{DataFile: w.contents(c, p, partition), path: c.Path}
	d.File, d.Rows = lake.File{URL: w.url(c.Path), Size: c.Size}, c.Rows
	if !strings.EqualFold(c.Format, "parquet") {
		return d, unsupported(c.Path, "a data file in the format %s", strings.ToUpper(c.Format)).WithHint("Rewrite the table's data files as Parquet.")
	}
	for i, pf := range p.Fields {
		if pf.Transform == identity {
			d.identities = append(d.identities, pair[any]{pf.Source, partition[i]})
		}
	}
	return d, nil
}

// contents returns the Constants and Bounds in a file, of the columns that the scan or a delete compares.
func (w *snapshotReader) contents(c *contentFile, p *spec, partition []any) (d lake.DataFile) {
	for _, f := range w.fields {
		if f.Kind != lake.Leaf || f.IsVariant() || !w.by.Reads(f.ID) && !slices.Contains(w.keys, f.ID) {
			continue
		}
		b := boundsOf(c, f.ID, f.Type)
		for i, pf := range p.Fields {
			if pf.Source != f.ID {
				continue
			}
			if pf.Transform != identity {
				narrow(&b, f.Type, pf.Transform, partition[i])
			} else if value := fromAvro(f.Type, partition[i]); value != nil || partition[i] == nil {
				if d.Constants == nil {
					d.Constants = map[int32]lake.Value{}
				}
				d.Constants[f.ID] = value
			}
		}
		if b.Min != nil || b.NoNulls || b.AllNull || b.Holds != nil {
			d.Bounds = append(d.Bounds, b)
		}
	}
	return d
}

// boundsOf returns a column's bounds from the statistics of a file.
func boundsOf(c *contentFile, id int32, dt arrow.DataType) lake.Bounds {
	b := lake.Bounds{ID: id}
	low, hasLow := c.Lower.get(id)
	if high, hasHigh := c.Upper.get(id); hasLow && hasHigh {
		b.Min, b.Max = fromBound(dt, low), fromBound(dt, high)
	}
	if t, ok := dt.(*arrow.TimestampType); ok && t.Unit == arrow.Microsecond {
		allowNanoseconds(&b)
	}
	if nulls, ok := c.Nulls.get(id); ok {
		b.NoNulls, b.AllNull = nulls == 0, nulls > 0 && nulls == c.Rows && !hasLow
	}
	nans, ok := c.NaNs.get(id)
	b.NoNaNs = ok && nans == 0
	return b
}

func tooMany(table string, limit int, what string) error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "%s has a snapshot with more than %d %s", table, limit, what).
		WithHint("Compact the table.")
}

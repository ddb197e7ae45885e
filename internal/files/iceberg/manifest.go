package iceberg

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"

	"skein/internal/files/store"
)

// manifestFile is an entry of a manifest list.
type manifestFile struct {
	Path          string          `avro:"manifest_path"`
	Length        int64           `avro:"manifest_length"`
	SpecID        int32           `avro:"partition_spec_id"`
	Content       int32           `avro:"content"`
	Sequence      int64           `avro:"sequence_number"`
	MinSequence   int64           `avro:"min_sequence_number"`
	SnapshotID    int64           `avro:"added_snapshot_id"`
	AddedFiles    *int32          `avro:"added_files_count"`
	ExistingFiles *int32          `avro:"existing_files_count"`
	DeletedFiles  *int32          `avro:"deleted_files_count"`
	AddedRows     *int64          `avro:"added_rows_count"`
	ExistingRows  *int64          `avro:"existing_rows_count"`
	DeletedRows   *int64          `avro:"deleted_rows_count"`
	Partitions    *[]fieldSummary `avro:"partitions"`
	Key           []byte          `avro:"key_metadata"`

	// Older writers use these names.
	AddedDataFiles    *int32 `avro:"added_data_files_count"`
	ExistingDataFiles *int32 `avro:"existing_data_files_count"`
	DeletedDataFiles  *int32 `avro:"deleted_data_files_count"`
}

// fieldSummary describes the values of a partition field in a manifest.
type fieldSummary struct {
	HasNull bool    `avro:"contains_null"`
	HasNaN  *bool   `avro:"contains_nan"`
	Lower   *[]byte `avro:"lower_bound"`
	Upper   *[]byte `avro:"upper_bound"`
}

// The values of manifestEntry.Status.
const (
	statusExisting = iota
	statusAdded
	statusDeleted
)

// The values of contentFile.Content.
const (
	contentData = iota
	contentPositions
	contentEqualities
)

type manifestEntry struct {
	Status       int32       `avro:"status"`
	SnapshotID   *int64      `avro:"snapshot_id"`
	Sequence     *int64      `avro:"sequence_number"`
	FileSequence *int64      `avro:"file_sequence_number"`
	File         contentFile `avro:"data_file"`
}

// contentFile is a data file or a delete file.
type contentFile struct {
	Content     int32          `avro:"content"`
	Path        string         `avro:"file_path"`
	Format      string         `avro:"file_format"`
	Partition   map[string]any `avro:"partition"`
	Rows        int64          `avro:"record_count"`
	Size        int64          `avro:"file_size_in_bytes"`
	ColumnSizes byField[int64] `avro:"column_sizes"`
	Values      byField[int64] `avro:"value_counts"`
	Nulls       byField[int64] `avro:"null_value_counts"`
	NaNs        byField[int64] `avro:"nan_value_counts"`

	Lower        byField[[]byte] `avro:"lower_bounds"`
	Upper        byField[[]byte] `avro:"upper_bounds"`
	Key          []byte          `avro:"key_metadata"`
	SplitOffsets []int64         `avro:"split_offsets"`

	EqualityIDs   []int32 `avro:"equality_ids"`
	Referenced    string  `avro:"referenced_data_file"`
	ContentOffset *int64  `avro:"content_offset"`
	ContentSize   *int64  `avro:"content_size_in_bytes"`
}

// byField is a map from field ids, as Avro stores it.
type byField[T any] []pair[T]

type pair[T any] struct {
	ID    int32 `avro:"key"`
	Value T     `avro:"value"`
}

func (m byField[T]) get(id int32) (value T, ok bool) {
	for _, p := range m {
		if p.ID == id {
			return p.Value, true
		}
	}
	return value, false
}

// avroOptions make the decoder yield plain numbers and bytes for logical types. Some writers
// use names that Avro does not allow.
var avroOptions = func() []avro.SchemaOpt {
	options := []avro.SchemaOpt{avro.WithLaxNames(nil)}
	for _, name := range []string{
		"date", "time-micros", "timestamp-micros", "timestamp-nanos", "local-timestamp-micros", "local-timestamp-nanos", "decimal", "uuid",
	} {
		options = append(options, avro.CustomType{LogicalType: name})
	}
	return options
}()

// avroFile is an Avro file in memory.
type avroFile struct {
	url string
	*ocf.Reader
}

func readAvro(ctx context.Context, s *store.Store, url string) (avroFile, error) {
	data, err := readFile(ctx, s, url)
	if err != nil {
		return avroFile{}, err
	}
	return parseAvro(url, data)
}

func parseAvro(url string, data []byte) (avroFile, error) {
	r, err := ocf.NewReader(bytes.NewReader(data), ocf.WithSchemaOpts(avroOptions...), ocf.WithDecodeOpts(avro.SkipUnknown()))
	if err != nil {
		return avroFile{}, damaged(url, "%v", err)
	}
	return avroFile{url, r}, nil
}

// each calls visit with the records of a file, and closes it.
func each[T any](ctx context.Context, f avroFile, visit func(*T) error) error {
	defer f.Close()
	for ctx.Err() == nil {
		record := new(T)
		if err := f.Decode(record); err == io.EOF {
			return nil
		} else if err != nil {
			return damaged(f.url, "%v", err)
		}
		if err := visit(record); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// readManifestList returns the entries of a snapshot's manifest list, which is at url.
func readManifestList(ctx context.Context, s *store.Store, of *snapshot, url string) (list []manifestFile, err error) {
	f, err := readAvro(ctx, s, url)
	if err != nil {
		return nil, err
	}
	err = each(ctx, f, func(m *manifestFile) error {
		switch {
		case m.Path == "":
			return damaged(url, "an entry names no manifest")
		case len(m.Key) > 0:
			return encrypted(url)
		case len(list) == maxManifests:
			return tooMany(url, maxManifests, "manifests")
		case m.AddedFiles == nil:
			m.AddedFiles, m.ExistingFiles, m.DeletedFiles = m.AddedDataFiles, m.ExistingDataFiles, m.DeletedDataFiles
		}
		list = append(list, *m)
		return nil
	})
	// An Avro file that was truncated after its header looks complete. The summary's totals would be a stronger check,
	// but they are optional, and one writer's mistake persists in all later snapshots.
	for _, name := range []string{"added-data-files", "added-delete-files"} {
		if added, _ := strconv.Atoi(of.Summary[name]); err == nil && added > 0 && len(list) == 0 {
			err = damaged(url, "it names no manifest, but its snapshot has added %d files", added)
		}
	}
	return list, err
}

// partitionNames returns the keys of contentFile.Partition in a manifest, in the order of
// its spec's fields. It also tells which values are decimals.
func partitionNames(f avroFile, p *spec) (names []string, isDecimal []bool, err error) {
	fields := f.Schema().Root().ExpandReferences().Fields
	for _, name := range []string{"data_file", "partition"} {
		i := slices.IndexFunc(fields, func(f avro.SchemaField) bool { return f.Name == name })
		if i < 0 {
			return nil, nil, damaged(f.url, "its records lack the field %s", name)
		}
		fields = fields[i].Type.Fields
	}
	for i, want := range p.Fields {
		at := slices.IndexFunc(fields, func(f avro.SchemaField) bool { return fmt.Sprint(f.Props["field-id"]) == fmt.Sprint(want.ID) })
		if at < 0 && len(fields) != len(p.Fields) {
			return nil, nil, damaged(f.url, "it lacks the partition field %q", want.Name)
		} else if at < 0 {
			at = i // Version 1 may have no ids.
		}
		types := append(slices.Clip(fields[at].Type.Branches), fields[at].Type)
		names = append(names, fields[at].Name)
		isDecimal = append(isDecimal, slices.ContainsFunc(types, func(t avro.SchemaNode) bool { return t.LogicalType == "decimal" }))
	}
	return names, isDecimal, nil
}

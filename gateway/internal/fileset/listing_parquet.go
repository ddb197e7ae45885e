package fileset

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"skein/columnar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/files/parquetread"
	"skein/internal/files/store"
	"skein/sql/bind"
)

// parquetListings has the columns of each function on Parquet's metadata, and what adds the rows of one file.
var parquetListings = map[string]struct {
	columns string
	add     func(l *listing, f *parquetread.File, name string, size int64) error
}{
	"parquet_file_metadata": {`file_name created_by num_rows:bigint num_row_groups:bigint format_version:bigint encryption_algorithm
		footer_signing_key_metadata file_size_bytes:bigint`, addSummary},
	"parquet_kv_metadata": {"file_name key:bytea value:bytea", addKeyValues},
	"parquet_schema": {`file_name name type type_length repetition_type num_children:bigint converted_type scale:bigint precision:bigint
		field_id:bigint logical_type duckdb_type column_id:bigint`, addElements},
	"parquet_metadata": {`file_name row_group_id:bigint row_group_num_rows:bigint row_group_num_columns:bigint row_group_bytes:bigint
		column_id:bigint num_values:bigint path_in_schema type stats_min stats_max stats_null_count:bigint stats_distinct_count:bigint
		stats_min_value stats_max_value compression encodings dictionary_page_offset:bigint data_page_offset:bigint
		total_compressed_size:bigint total_uncompressed_size:bigint bloom_filter_offset:bigint bloom_filter_length:bigint
		row_group_compressed_bytes:bigint`, addChunks},
}

func (r *Resolver) listParquet(ctx context.Context, request bind.FileRequest) (*listing, error) {
	kind := parquetListings[request.Function]
	l := newListing(request.Function, kind.columns)
	return l, r.eachDataFile(ctx, request.Paths, func(e store.Entry, name string) error {
		source, err := r.store.File(e)
		if err != nil {
			return err
		}
		f, err := parquetread.OpenWith(ctx, source, true)
		if err != nil {
			return err
		}
		return kind.add(l, f, name, e.Size)
	})
}

func unlessEmpty(text string) any {
	if text == "" {
		return nil
	}
	return text
}

func unlessNegative(n int64) any {
	if n < 0 {
		return nil
	}
	return n
}

// addSummary has no encryption to report, because an encrypted file cannot be opened.
func addSummary(l *listing, f *parquetread.File, name string, size int64) error {
	s := f.Summary()
	return l.add(name, unlessEmpty(s.CreatedBy), s.Rows, s.RowGroups, s.Version, nil, nil, size)
}

func addKeyValues(l *listing, f *parquetread.File, name string, _ int64) error {
	values := f.Summary().KeyValues
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if err := l.add(name, []byte(key), append([]byte{}, values[key]...)); err != nil {
			return err
		}
	}
	return nil
}

func addElements(l *listing, f *parquetread.File, name string, _ int64) error {
	for i, e := range f.Elements() {
		var length, typeName any
		if e.Length >= 0 {
			length = strconv.FormatInt(e.Length, 10)
		}
		if e.Type != nil {
			typeName = bind.DuckDBTypeName(e.Type)
		}
		err := l.add(name, e.Name, unlessEmpty(e.Physical), length, unlessEmpty(e.Repetition), unlessNegative(e.Children), unlessEmpty(e.Converted),
			unlessNegative(e.Scale), unlessNegative(e.Precision), unlessNegative(e.FieldID), unlessEmpty(e.Logical), typeName, int64(i))
		if err != nil {
			return err
		}
	}
	return nil
}

func addChunks(l *listing, f *parquetread.File, name string, _ int64) error {
	return f.Chunks(func(c parquetread.Chunk) error {
		least, greatest := boundText(c.Range, 0), boundText(c.Range, 1)
		return l.add(name, c.Group, c.GroupRows, c.GroupColumns, c.GroupBytes, c.Column, c.Values, strings.Join(c.Path, ", "), c.Physical, least, greatest,
			unlessNegative(c.Nulls), unlessNegative(c.Distinct), least, greatest, unlessEmpty(c.Codec), strings.Join(c.Encodings, ", "),
			unlessNegative(c.DictionaryOffset), c.DataOffset, c.CompressedBytes, c.Bytes, unlessNegative(c.BloomOffset), unlessNegative(c.BloomBytes),
			c.GroupCompressedBytes)
	})
}

// boundText returns the text of one end of a range, or nil.
func boundText(bounds *columnar.Vector, end int) any {
	if bounds == nil || bounds.IsNull(end) {
		return nil
	}
	text, ok := casts.FormatValue(nil, bounds, end)
	if !ok {
		return nil
	}
	return string(text)
}

package iceberg

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"
)

type object = map[string]any

func record(name string, fields ...object) object {
	return object{"type": "record", "name": name, "fields": append([]object{}, fields...)}
}

func required(id int32, name string, t any) object {
	return object{"field-id": id, "name": name, "type": t}
}

func optional(id int32, name string, t any) object {
	return object{"field-id": id, "name": name, "type": []any{"null", t}, "default": nil}
}

func array(elementID int32, t any) object {
	return object{"type": "array", "element-id": elementID, "items": t}
}

// idMap is the type of a byField. The id of its value follows that of its key.
func idMap(keyID int32, value string) object {
	entry := record(fmt.Sprintf("k%d_v%d", keyID, keyID+1), required(keyID, "key", "int"), required(keyID+1, "value", value))
	return object{"type": "array", "logicalType": "map", "items": entry}
}

// manifestListSchema is the Avro schema of a manifest list of version 2.
var manifestListSchema = record("manifest_file",
	required(500, "manifest_path", "string"), required(501, "manifest_length", "long"), required(502, "partition_spec_id", "int"),
	required(517, "content", "int"), required(515, "sequence_number", "long"), required(516, "min_sequence_number", "long"),
	required(503, "added_snapshot_id", "long"),
	required(504, "added_files_count", "int"), required(505, "existing_files_count", "int"), required(506, "deleted_files_count", "int"),
	required(512, "added_rows_count", "long"), required(513, "existing_rows_count", "long"), required(514, "deleted_rows_count", "long"),
	optional(507, "partitions", array(508, record("r508",
		required(509, "contains_null", "boolean"), optional(518, "contains_nan", "boolean"),
		optional(510, "lower_bound", "bytes"), optional(511, "upper_bound", "bytes")))))

// manifestSchema returns the Avro schema of a manifest of version 2. more are further fields
// of its files.
func manifestSchema(partition []object, more ...object) object {
	return record("manifest_entry",
		required(0, "status", "int"), optional(1, "snapshot_id", "long"), optional(3, "sequence_number", "long"), optional(4, "file_sequence_number", "long"),
		required(2, "data_file", record("r2", append([]object{
			required(134, "content", "int"), required(100, "file_path", "string"), required(101, "file_format", "string"),
			required(102, "partition", record("r102", partition...)), required(103, "record_count", "long"), required(104, "file_size_in_bytes", "long"),
			optional(108, "column_sizes", idMap(117, "long")), optional(109, "value_counts", idMap(119, "long")),
			optional(110, "null_value_counts", idMap(121, "long")), optional(137, "nan_value_counts", idMap(138, "long")),
			optional(125, "lower_bounds", idMap(126, "bytes")), optional(128, "upper_bounds", idMap(129, "bytes")),
			optional(132, "split_offsets", array(133, "long")),
		}, more...)...)))
}

// partitionAvroName is a partition field's name with the escapes that Iceberg uses for Avro.
func partitionAvroName(p partitionField) string {
	var name []byte
	for i, r := range p.Name {
		switch digit := '0' <= r && r <= '9'; {
		case digit && i == 0:
			name = append(name, '_', byte(r))
		case digit || r == '_' || 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z':
			name = append(name, byte(r))
		default:
			name = fmt.Appendf(name, "_x%X", r)
		}
	}
	return string(name)
}

// partitionAvroType returns the Avro type of a column's identity partitions, or nil for types whose values cannot
// always be read from a footer. The caller names a fixed type.
func partitionAvroType(column *field) any {
	switch t := column.Type.sqlType().(type) {
	case *arrow.BooleanType, *arrow.Int32Type, *arrow.Int64Type, *arrow.StringType:
		return column.Type.name
	case *arrow.Date32Type:
		return object{"type": "int", "logicalType": "date"}
	case *arrow.Time64Type:
		return object{"type": "long", "logicalType": "time-micros"}
	case *arrow.TimestampType:
		return object{"type": "long", "logicalType": "timestamp-micros", "adjust-to-utc": t.TimeZone != ""}
	case *arrow.FixedSizeBinaryType:
		return object{"type": "fixed", "size": 16, "logicalType": "uuid"}
	case *arrow.Decimal128Type:
		return object{"type": "fixed", "size": decimalBytes(t), "logicalType": "decimal", "precision": t.Precision, "scale": t.Scale}
	}
	return nil
}

// encodeAvro returns an Avro file. A value of header that is no string is stored as JSON.
func encodeAvro[T any](schema, header object, records []T) ([]byte, error) {
	text, err := json.Marshal(schema)
	if err != nil {
		return nil, err
	}
	parsed, err := avro.Parse(string(text), avroOptions...)
	if err != nil {
		return nil, err
	}
	entries := map[string][]byte{}
	for key, value := range header {
		if s, ok := value.(string); ok {
			entries[key] = []byte(s)
		} else {
			entries[key], err = json.Marshal(value)
			if err != nil {
				return nil, err
			}
		}
	}
	var out bytes.Buffer
	w, err := ocf.NewWriter(&out, parsed, ocf.WithMetadata(entries), ocf.WithCodec(ocf.DeflateCodec(6)))
	if err != nil {
		return nil, err
	}
	for i := range records {
		if err := w.Encode(&records[i]); err != nil {
			return nil, err
		}
	}
	err = w.Close()
	return out.Bytes(), err
}

package delta

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/columnar"
	"skein/internal/datum"
	"skein/internal/files/parquetread"
	"skein/internal/files/store"
)

// checkpointActions are the columns of a checkpoint that give the table's state.
var checkpointActions = []string{"add", "metaData", "protocol", "sidecar"}

// readParquet calls visit for the actions of a Parquet checkpoint.
func (s *segment) readParquet(ctx context.Context, e store.Entry, visit func(action) error) error {
	f, err := s.store.File(e)
	if err != nil {
		return err
	}
	file, err := parquetread.Open(ctx, f)
	if err != nil {
		return err
	}
	var groups, columns []int
	var names []string
	for i := range file.RowGroups() {
		groups = append(groups, i)
	}
	for i, f := range file.Schema().Fields() {
		if slices.Contains(checkpointActions, f.Name) {
			columns, names = append(columns, i), append(names, f.Name)
		}
	}
	rows, err := file.Read(ctx, groups, columns, 1)
	if err != nil {
		return err
	}
	defer rows.Close()
	for {
		b, err := rows.Next()
		if b == nil {
			return err
		}
		for i, v := range b.Cols {
			for row := range b.Len {
				if v.IsNull(row) {
					continue
				}
				var a action
				if names[i] == "add" {
					a.Add, err = addAt(v, row)
				} else {
					err = convert(map[string]any{names[i]: valueAt(v, row, names[i])}, &a)
				}
				if err != nil {
					return s.damaged("an action %s of %s is malformed", names[i], e.URL)
				}
				if err := visit(a); err != nil {
					return err
				}
			}
		}
	}
}

// convert decodes a result of valueAt as if a commit had spelled it.
func convert(value, into any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// addAt returns an add action. Its usual fields do not pass through JSON, which is slow.
func addAt(v *columnar.Vector, row int) (add *fileAction, err error) {
	t, ok := v.Type.(*arrow.StructType)
	if add = new(fileAction); !ok {
		return add, convert(valueAt(v, row, ""), add)
	}
	var parsed *columnar.Vector
	for i, child := range v.Children {
		switch name, id := t.Field(i).Name, child.Type.ID(); {
		case child.IsNull(row), name == "modificationTime", name == "dataChange", name == "tags", name == "partitionValues_parsed":
		case name == "path" && id == arrow.STRING:
			add.Path = string(child.BytesAt(row))
		case name == "stats" && id == arrow.STRING:
			add.Stats = string(child.BytesAt(row))
		case name == "size" && id == arrow.INT64:
			add.Size = datum.At(child, row).(int64)
		case name == "stats_parsed":
			parsed = child
		case name == "partitionValues" && isTextMap(child):
			entries := child.Children[0].Children
			add.PartitionValues = map[string]string{}
			for k, end := child.Elements(row); k < end; k++ {
				add.PartitionValues[string(entries[0].BytesAt(k))], _ = datum.At(entries[1], k).(string)
			}
		default:
			if err := convert(map[string]any{name: valueAt(child, row, name)}, add); err != nil {
				return nil, err
			}
		}
	}
	if add.Stats == "" && parsed != nil {
		text, err := json.Marshal(statisticAt(parsed, row))
		add.Stats = string(text)
		return add, err
	}
	return add, nil
}

func isTextMap(v *columnar.Vector) bool {
	if v.Type.ID() != arrow.LIST {
		return false
	}
	entries := v.Children[0].Children
	return len(entries) == 2 && entries[0].Type.ID() == arrow.STRING && entries[1].Type.ID() == arrow.STRING
}

// statisticAt returns a value of stats_parsed as the JSON statistics spell it, or nil.
func statisticAt(v *columnar.Vector, row int) any {
	if v.IsNull(row) {
		return nil
	}
	switch t := v.Type.(type) {
	case *arrow.StructType:
		object := make(map[string]any, t.NumFields())
		for i, child := range v.Children {
			object[t.Field(i).Name] = statisticAt(child, row)
		}
		return object
	case *arrow.BooleanType, *arrow.Int16Type, *arrow.Int32Type, *arrow.Int64Type, *arrow.StringType:
		return datum.At(v, row)
	case *arrow.Float32Type, *arrow.Float64Type:
		if x := datum.At(v, row).(float64); !math.IsNaN(x) && !math.IsInf(x, 0) {
			return x
		}
	case *arrow.Date32Type:
		return time.Unix(datum.At(v, row).(int64)*86400, 0).UTC().Format(time.DateOnly)
	case *arrow.TimestampType:
		return arrow.Timestamp(datum.At(v, row).(int64)).ToTime(t.Unit).Format(time.RFC3339Nano)
	case arrow.DecimalType:
		return fmt.Sprintf("%de%d", datum.At(v, row).(decimal128.Num).BigInt(), -t.GetScale())
	}
	return nil
}

// valueAt returns the value of a named field of a checkpoint for encoding/json.
func valueAt(v *columnar.Vector, row int, name string) any {
	if v.IsNull(row) || strings.HasSuffix(name, "_parsed") {
		return nil
	}
	switch t := v.Type.(type) {
	case *arrow.StructType:
		object := make(map[string]any, t.NumFields())
		for i, child := range v.Children {
			object[t.Field(i).Name] = valueAt(child, row, t.Field(i).Name)
		}
		return object
	case *arrow.ListType:
		from, to := v.Elements(row)
		if entries := v.Children[0].Children; (name == "partitionValues" || name == "configuration") && len(entries) == 2 && entries[0].Type.ID() == arrow.STRING {
			object := make(map[string]any, to-from)
			for i := from; i < to; i++ {
				object[string(entries[0].BytesAt(i))] = valueAt(entries[1], i, "")
			}
			return object
		}
		var list []any
		for i := from; i < to; i++ {
			list = append(list, valueAt(v.Children[0], i, ""))
		}
		return list
	}
	return datum.At(v, row)
}

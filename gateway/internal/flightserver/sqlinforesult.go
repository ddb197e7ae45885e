package flightserver

import (
	"fmt"
	"maps"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql/schema_ref"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/sqlstate"
)

// sqlInfo has the entries of SqlInfo. The Go type of a value selects its member of the union, and nil is a null string.
type sqlInfo map[flightsql.SqlInfo]any

// The members of that union.
const (
	stringInfo arrow.UnionTypeCode = iota
	boolInfo
	int64Info
	int32Info
	stringListInfo
	mapInfo
)

// batch returns the wanted entries, or all if none is named. The encoder of arrow-go cannot write a null.
func (info sqlInfo) batch(wanted []uint32) (arrow.RecordBatch, error) {
	if len(wanted) == 0 {
		for _, id := range slices.Sorted(maps.Keys(info)) {
			wanted = append(wanted, uint32(id))
		}
	}
	b := array.NewRecordBuilder(memory.DefaultAllocator, schema_ref.SqlInfo)
	defer b.Release()
	for _, id := range wanted {
		value, known := info[flightsql.SqlInfo(id)]
		if !known {
			// Clients expect the status NotFound, which this code has.
			return nil, sqlstate.New(sqlstate.UndefinedTable, "no information for sql info number %d", id).
				WithHint("A request without numbers lists all entries.")
		}
		b.Field(0).(*array.Uint32Builder).Append(id)
		if err := appendInfo(b.Field(1).(*array.DenseUnionBuilder), value); err != nil {
			return nil, err
		}
	}
	return b.NewRecordBatch(), nil
}

func appendInfo(union *array.DenseUnionBuilder, value any) error {
	member := func(code arrow.UnionTypeCode) array.Builder {
		union.Append(code)
		return union.Child(int(code))
	}
	switch v := value.(type) {
	case nil:
		member(stringInfo).AppendNull()
	case string:
		member(stringInfo).(*array.StringBuilder).Append(v)
	case bool:
		member(boolInfo).(*array.BooleanBuilder).Append(v)
	case int64:
		member(int64Info).(*array.Int64Builder).Append(v)
	case int32:
		member(int32Info).(*array.Int32Builder).Append(v)
	case []string:
		list := member(stringListInfo).(*array.ListBuilder)
		list.Append(true)
		list.ValueBuilder().(*array.StringBuilder).AppendValues(v, nil)
	case map[int32][]int32:
		entries := member(mapInfo).(*array.MapBuilder)
		entries.Append(true)
		for _, key := range slices.Sorted(maps.Keys(v)) {
			entries.KeyBuilder().(*array.Int32Builder).Append(key)
			list := entries.ItemBuilder().(*array.ListBuilder)
			list.Append(true)
			list.ValueBuilder().(*array.Int32Builder).AppendValues(v[key], nil)
		}
	default:
		return fmt.Errorf("an entry of SqlInfo has the type %T", value)
	}
	return nil
}

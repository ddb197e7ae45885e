package arrowtype

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

func toStruct(in *array.Struct, to *arrow.StructType) (arrow.Array, error) {
	children := make([]arrow.ArrayData, in.NumField())
	for i := range children {
		child, err := Convert(in.Field(i), to.Field(i).Type)
		if err != nil {
			return nil, err
		}
		children[i] = child.Data()
	}
	return build(in, to, children), nil
}

func toList(in *array.List, to arrow.ListLikeType) (_ arrow.Array, err error) {
	offsets := []int32{0}
	if in.Len() > 0 {
		offsets = in.Offsets()[in.Data().Offset():][:in.Len()+1]
	}
	elements := array.NewSlice(in.ListValues(), int64(offsets[0]), int64(offsets[in.Len()]))
	if fixed, ok := to.(*arrow.FixedSizeListType); ok {
		if elements, err = padded(in, elements, offsets, fixed); err != nil {
			return nil, err
		}
	}
	if to.ID() == arrow.MAP && elements.NullN()+elements.(*array.Struct).Field(0).NullN() > 0 {
		return nil, fmt.Errorf("an entry or a key of the Arrow type %s is NULL", to)
	}
	if elements, err = Convert(elements, to.Elem()); err != nil {
		return nil, err
	}
	switch children := []arrow.ArrayData{elements.Data()}; to.ID() {
	case arrow.FIXED_SIZE_LIST:
		return build(in, to, children), nil
	case arrow.LARGE_LIST:
		return build(in, to, children, arrow.GetBytes(rebased[int64](offsets))), nil
	default:
		return build(in, to, children, arrow.GetBytes(rebased[int32](offsets))), nil
	}
}

// padded returns the elements of lists that have a fixed size. A NULL list takes that room too.
func padded(in *array.List, elements arrow.Array, offsets []int32, to *arrow.FixedSizeListType) (arrow.Array, error) {
	var parts []arrow.Array
	var nulls arrow.Array
	from := int64(0)
	for i := range in.Len() {
		switch start, end := int64(offsets[i]-offsets[0]), int64(offsets[i+1]-offsets[0]); {
		case end-start == int64(to.Len()):
		case in.IsValid(i):
			return nil, unfitValue(in, i, to)
		default:
			if nulls == nil {
				nulls = array.MakeArrayOfNull(memory.DefaultAllocator, elements.DataType(), int(to.Len()))
			}
			parts, from = append(parts, array.NewSlice(elements, from, start), nulls), end
		}
	}
	if parts == nil {
		return elements, nil
	}
	return array.Concatenate(append(parts, array.NewSlice(elements, from, int64(elements.Len()))), memory.DefaultAllocator)
}

// toDictionary makes a dictionary of the values in the order of their appearance.
func toDictionary(in arrow.Array, to *arrow.DictionaryType) (arrow.Array, error) {
	indexes, values, err := encode(in)
	if err == nil {
		values, err = Convert(values, to.ValueType)
	}
	if err != nil {
		return nil, err
	}
	narrow, err := toInteger(in, indexes, to.IndexType)
	if err != nil {
		return nil, ErrManyValues
	}
	d := narrow.Data()
	return array.NewDictionaryData(array.NewDataWithDictionary(to, d.Len(), d.Buffers(), d.NullN(), 0, values.Data().(*array.Data))), nil
}

// encode returns the different values of an array that is not nested, and each row's index.
func encode(in arrow.Array) (indexes []int32, values arrow.Array, err error) {
	key := in.ValueStr
	if text, ok := in.(*array.String); ok {
		key = text.Value
	} else if fixed, ok := in.DataType().(arrow.FixedWidthDataType); ok && in.DataType().ID() != arrow.BOOL && in.Len() > 0 {
		width := fixed.Bytes()
		all := string(in.Data().Buffers()[1].Bytes()[in.Data().Offset()*width:][:in.Len()*width])
		key = func(i int) string { return all[i*width:][:width] }
	}
	indexes = make([]int32, in.Len())
	seen, firsts := map[string]int32{}, []arrow.Array{array.NewSlice(in, 0, 0)}
	for i := range indexes {
		if in.IsNull(i) {
			continue
		}
		k := key(i)
		at, known := seen[k]
		if !known {
			at = int32(len(seen))
			seen[k], firsts = at, append(firsts, array.NewSlice(in, int64(i), int64(i+1)))
		}
		indexes[i] = at
	}
	values, err = array.Concatenate(firsts, memory.DefaultAllocator)
	return indexes, values, err
}

package tableset

import (
	"cmp"
	"encoding/json"
	"reflect"
	"testing"

	"skein/catalog"
)

// fill gives every field that JSON stores a value other than zero, down to some depth.
func fill(v reflect.Value, depth int) {
	switch v.Kind() {
	case reflect.Interface:
		v.Set(reflect.ValueOf(catalog.BigInt))
	case reflect.String:
		v.SetString("<é>")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				fill(value, depth)
			}
		}
		if c, ok := v.Addr().Interface().(*catalog.Column); ok && c.Domain != nil && c.Domain.Domain == nil {
			c.Domain = nil // The depth has cut off its definition.
		}
	case reflect.Pointer:
		if depth > 0 {
			v.Set(reflect.New(v.Type().Elem()))
			fill(v.Elem(), depth-1)
		}
	case reflect.Slice:
		if depth > 0 {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
			fill(v.Index(0), depth-1)
		}
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
}

func TestDecodeReadsEveryFieldAsPackageJSONDoes(t *testing.T) {
	var full, want Record
	fill(reflect.ValueOf(&full).Elem(), 8)
	encoded, err := json.Marshal(full)
	if err = cmp.Or(err, json.Unmarshal(encoded, &want)); err != nil {
		t.Fatal(err)
	}
	want.measure()
	if got, err := Decode(1, encoded); err != nil || !reflect.DeepEqual(got, &want) {
		t.Errorf("%s is read as %+v, %v", encoded, got, err)
	}
}

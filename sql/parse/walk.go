package parse

import (
	"reflect"
	"sync"
)

// walk visits the messages of a syntax tree, parents first. It uses Go's reflection on the generated structs, which is
// many times faster than protobuf's.
func walk(v reflect.Value, visit func(message any)) {
	switch v.Kind() {
	case reflect.Interface: // a oneof, whose wrapper has one field
		if !v.IsNil() {
			walk(v.Elem().Elem().Field(0), visit)
		}
	case reflect.Slice:
		for i := range v.Len() {
			walk(v.Index(i), visit)
		}
	case reflect.Pointer:
		if v.IsNil() {
			return
		}
		visit(v.Interface())
		for _, i := range childFields(v.Type().Elem()) {
			walk(v.Elem().Field(i), visit)
		}
	}
}

// knownChildFields has an entry for each type of the grammar's messages that has been walked.
var knownChildFields sync.Map

// childFields returns the fields of a generated struct that may hold messages.
func childFields(t reflect.Type) (fields []int) {
	if known, ok := knownChildFields.Load(t); ok {
		return known.([]int)
	}
	for i := range t.NumField() {
		if f := t.Field(i); f.IsExported() && (f.Type.Kind() == reflect.Pointer || f.Type.Kind() == reflect.Slice || f.Type.Kind() == reflect.Interface) {
			fields = append(fields, i)
		}
	}
	knownChildFields.Store(t, fields)
	return fields
}

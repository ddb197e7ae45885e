package matview

import (
	"crypto/sha256"
	"fmt"
	"io"
	"reflect"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
)

// digestOf hashes any bound query. It walks the plan by reflection, so that it cannot miss a field. Unlike the
// fingerprint of an incremental view it also changes with names, which costs one needless refresh.
func digestOf(query planner.Node, zone string) string {
	hash := sha256.New()
	fmt.Fprintf(hash, "%q", zone)
	(&digester{out: hash, seen: map[any]int{}}).walk(reflect.ValueOf(query))
	return fmt.Sprintf("%.16x", hash.Sum(nil))
}

type digester struct {
	out  io.Writer
	seen map[any]int // numbers the pointers, because a plan shares subtrees
}

func (d *digester) walk(v reflect.Value) {
	switch v.Kind() {
	case reflect.Interface:
		d.walk(v.Elem())
	case reflect.Pointer:
		if v.IsNil() {
			fmt.Fprint(d.out, "nil,")
		} else {
			d.pointer(v)
		}
	case reflect.Struct:
		fmt.Fprint(d.out, v.Type().Name(), "{")
		for i := range v.NumField() {
			if v.Field(i).CanInterface() { // Other fields are caches.
				d.walk(v.Field(i))
			}
		}
	case reflect.Slice:
		fmt.Fprint(d.out, v.Len(), "[")
		for i := range v.Len() {
			d.walk(v.Index(i))
		}
	default:
		fmt.Fprintf(d.out, "%#v,", v)
	}
}

func (d *digester) pointer(v reflect.Value) {
	switch x := v.Interface().(type) {
	case arrow.DataType:
		d.dataType(x)
	case *planner.Literal:
		fmt.Fprintf(d.out, "%#v", x.Value)
		d.dataType(x.DataType)
	case *catalog.Table:
		fmt.Fprint(d.out, x.ID, len(x.Columns), "(")
		for i, c := range x.Columns {
			fmt.Fprint(d.out, x.ColumnID(i))
			d.dataType(c.Type)
		}
	default:
		if number, ok := d.seen[x]; ok {
			fmt.Fprint(d.out, "#", number, ",")
			return
		}
		d.seen[x] = len(d.seen)
		d.walk(v.Elem())
	}
}

func (d *digester) dataType(dt arrow.DataType) {
	fmt.Fprintf(d.out, "%q", catalog.TypeName(dt))
	for _, enum := range catalog.EnumsOf([]catalog.Column{{Type: dt}}) {
		fmt.Fprintf(d.out, "%d%q", enum.Object, enum.Values)
	}
}

package parquetread

import (
	"strings"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/sqlstate"
)

func TestABadValueIsNamedWithoutARow(t *testing.T) {
	texts := &columnar.Vector{Type: catalog.Text, Len: 5, Data: []byte("abc\xffd\x00"), Offsets: []int32{0, 1, 2, 4, 5, 6}}
	times := &columnar.Vector{Type: catalog.Time, Len: 3, Data: columnar.Bytes([]int64{0, 1, -7})}
	for want, v := range map[string]*columnar.Vector{`"c\xff"`: texts, "-7 us": times} {
		err := checkValues(v)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "row") || !strings.HasPrefix(string(sqlstate.CodeOf(err)), "22") {
			t.Errorf("the error is %v, and should name %s", err, want)
		}
	}
}

package catalog

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
)

func TestBoundsOutlastTheWideningOfADecimal(t *testing.T) {
	short, long := Decimal(10, 2), Decimal(30, 2)
	key := func(dt arrow.DataType, value int64) []byte {
		key, err := AppendKeyValue(nil, dt, value)
		if err != nil {
			t.Fatal(err)
		}
		return key
	}
	between := func(dt arrow.DataType) *ColumnBounds {
		return &ColumnBounds{Min: key(dt, -5), Max: key(dt, 7), Fixed: true}
	}
	for _, dt := range []arrow.DataType{short, long} {
		if got := between(short).For(dt); !got.Equal(*between(dt)) {
			t.Errorf("the bounds for %s are %+v", dt, got)
		}
		for _, other := range []arrow.DataType{short, long} {
			for value, want := range map[int64]bool{-6: false, -5: true, 0: true, 7: true, 8: false} {
				if between(dt).Encloses(key(other, value), key(other, value)) != want {
					t.Errorf("bounds of %s enclose the %s %d: want %t", dt, other, value, want)
				}
			}
		}
	}
}

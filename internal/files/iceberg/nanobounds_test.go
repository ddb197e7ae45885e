package iceberg

import (
	"encoding/binary"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
)

func TestBoundsInNanosecondsDoNotPruneMicroseconds(t *testing.T) {
	for value, kept := range map[int64]bool{1.7e15: true, 1.7e18: false, -1e18: false} {
		bound := byField[[]byte]{{1, binary.LittleEndian.AppendUint64(nil, uint64(value))}}
		if b := boundsOf(&contentFile{Lower: bound, Upper: bound}, 1, &arrow.TimestampType{Unit: arrow.Microsecond}); (b.Min != nil) != kept {
			t.Errorf("%d gives %v", value, b)
		}
	}
}

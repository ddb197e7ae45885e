package columnar

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
)

func TestCloneOfASliceHasOnlyItsBytes(t *testing.T) {
	v := &Vector{Type: arrow.BinaryTypes.String, Len: 4, Data: []byte("abbcccdddd"), Offsets: []int32{0, 1, 3, 6, 10}}
	c := v.Slice(1, 3).Clone()
	if string(c.Data) != "bbccc" || string(c.BytesAt(0)) != "bb" || string(c.BytesAt(1)) != "ccc" {
		t.Errorf("the clone has %q at %v", c.Data, c.Offsets)
	}
}

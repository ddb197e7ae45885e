package columnar

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
)

func TestCheckUTF8RefusesACharacterSplitOverRows(t *testing.T) {
	v := &Vector{Type: arrow.BinaryTypes.String, Len: 2, Data: []byte("aéb"), Offsets: []int32{0, 2, 4}}
	if CheckUTF8(v) == nil {
		t.Error("the halves of a character were accepted")
	}
	if v.Offsets[1] = 3; CheckUTF8(v) != nil {
		t.Error("whole characters were refused")
	}
}

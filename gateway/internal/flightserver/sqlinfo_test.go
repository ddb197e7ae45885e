package flightserver

import (
	"maps"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
)

func TestSqlInfoHasTheSpecifiedTypes(t *testing.T) {
	members := map[arrow.UnionTypeCode][]uint32{
		stringInfo: {0, 1, 2, 6, 7, 504, 513, 514, 529, 530, 531},
		boolInfo: {3, 4, 5, 9, 10, 11, 500, 501, 502, 506, 515, 516, 518, 519, 520, 521, 523, 524, 527, 532, 536, 537, 539, 556, 563,
			565, 566, 572, 573, 574, 575, 576},
		int64Info:      {541, 542, 543, 544, 545, 546, 547, 548, 549, 550, 551, 552, 553, 554, 555, 557, 558, 559, 560, 561},
		int32Info:      {8, 100, 101, 503, 505, 507, 522, 525, 526, 528, 533, 534, 535, 538, 540, 562, 564, 567, 568, 569, 570, 571},
		stringListInfo: {508, 509, 510, 511, 512},
		mapInfo:        {517},
	}
	values := map[uint32]string{6: array.NullValueStr, 100: "0", 503: "3", 505: "0", 507: "0", 528: "2", 536: "true"}
	for _, changes := range []sqlInfo{nil, transactionInfo()} {
		info := newSqlInfo(&Config{})
		maps.Copy(info, changes)
		batch, err := info.batch(nil)
		if err != nil {
			t.Fatal(err)
		}
		union := batch.Column(1).(*array.DenseUnion)
		for row, id := range batch.Column(0).(*array.Uint32).Values() {
			got := union.Field(union.ChildID(row)).ValueStr(int(union.ValueOffset(row)))
			if want, listed := values[id]; listed && got != want || !slices.Contains(members[union.TypeCode(row)], id) {
				t.Errorf("entry %d is %s, in member %d", id, got, union.TypeCode(row))
			}
		}
		batch.Release()
	}
}

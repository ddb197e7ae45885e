package topic

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func fetched(logStart, first int64, n int) kgo.FetchPartition {
	p := kgo.FetchPartition{LogStartOffset: logStart}
	for i := range int64(n) {
		p.Records = append(p.Records, &kgo.Record{Offset: first + i})
	}
	return p
}

func TestBatchesAreBounded(t *testing.T) {
	r := &Reader{pending: [][]*kgo.Record{fetched(0, 0, 15).Records, fetched(0, 15, 15).Records}}
	for i, limits := range []Limits{{Bytes: 10 * recordOverhead, Records: 99}, {Bytes: 1 << 20, Records: 10}, {Bytes: 1 << 20, Records: 99}} {
		first := int64(10 * i)
		b, err := r.Read(t.Context(), limits)
		if err != nil || len(b.Records) != 10 {
			t.Fatal(b, err)
		}
		for _, n := range []int{1, 10} {
			if next := b.Through(n)[0].Next.Offset; next != first+int64(n) {
				t.Errorf("%d records from %d lead to %d", n, first, next)
			}
		}
	}
}

func TestFetchesMustContinue(t *testing.T) {
	for name, c := range map[string]struct {
		logStart, first int64
		accepted        bool
	}{"next": {10, 10, true}, "compacted": {10, 12, true}, "expired": {11, 11, false}, "rewound": {0, 9, false}} {
		r := &Reader{state: &State{}, fetched: Positions{0: {Offset: 10}}}
		if err := r.accept(fetched(c.logStart, c.first, 1)); (err == nil) != c.accepted {
			t.Errorf("%s: %v", name, err)
		}
	}
}

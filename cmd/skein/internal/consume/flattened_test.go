package consume

import (
	"slices"
	"testing"

	"skein/cmd/skein/internal/consume/sink"
)

func TestNumbersOfFlattenedKeyChanges(t *testing.T) {
	later := 2 * maxSkew.Milliseconds()
	deletion := func(offset, millis int64) sink.Half { return sink.Half{Offset: offset, Millis: millis} }
	creation := func(offset, millis int64) sink.Half {
		return sink.Half{Creates: true, Partition: 1, Offset: offset, Millis: millis}
	}
	for name, c := range map[string]struct {
		halves []sink.Half
		want   []int64
	}{
		"deletions run ahead":     {[]sink.Half{deletion(0, 0), deletion(1, 0), deletion(5, 0), creation(0, 0), creation(3, 0)}, []int64{1, 1, 2, 1, 2}},
		"creations run ahead":     {[]sink.Half{creation(0, 0), creation(3, later), deletion(0, 0), deletion(5, later)}, []int64{1, 2, 1, 2}},
		"replay":                  {[]sink.Half{deletion(0, 0), deletion(5, 0), deletion(0, 0), deletion(5, 0)}, []int64{1, 2, 1, 2}},
		"a creation is missing":   {[]sink.Half{deletion(0, 0), creation(3, later), deletion(5, later)}, []int64{1, 2, 2}},
		"a deletion is missing":   {[]sink.Half{creation(0, 0), deletion(5, later), creation(3, later)}, []int64{1, 2, 2}},
		"the connector restarted": {[]sink.Half{deletion(0, 0), deletion(1, later), creation(0, later)}, []int64{1, 1, 1}},
	} {
		history := pairHistories{}.of("")
		var got []int64
		for _, h := range c.halves {
			h.Number = history.numberOf(h)
			history.add(h)
			got = append(got, h.Number)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the numbers are %v, want %v", name, got, c.want)
		}
	}
}

package explain

import (
	"testing"

	"skein/catalog"
)

func TestRanges(t *testing.T) {
	for want, ids := range map[string][]catalog.TabletID{
		"": nil, "4": {4}, "4, 5": {4, 5}, "4-6": {4, 5, 6}, "1, 3-5, 9, 10": {1, 3, 4, 5, 9, 10}, "5, 5, 4": {5, 5, 4},
	} {
		if got := ranges(ids); got != want {
			t.Errorf("%v is written %q, want %q", ids, got, want)
		}
	}
}

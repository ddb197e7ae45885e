package delivery

import (
	"strconv"
	"testing"

	"skein/internal/base/usage"
)

func TestSmallQueriesDoNotEvictALargeOne(t *testing.T) {
	var log UsageLog
	log.Add("large", usage.Totals{Scanned: largeBytes})
	for i := range 2*keptUsages + 1 {
		log.Add(strconv.Itoa(i), usage.Totals{Scanned: int64(i)})
	}
	for id, want := range map[string]int64{"large": largeBytes, strconv.Itoa(keptUsages): 0, strconv.Itoa(keptUsages + 1): keptUsages + 1} {
		if got, known := log.Find(id); got.Scanned != want || known != (want > 0) {
			t.Errorf("query %s: %+v, known: %v", id, got, known)
		}
	}
}

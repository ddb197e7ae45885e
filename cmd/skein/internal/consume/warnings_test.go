package consume

import (
	"strconv"
	"testing"
)

func TestWarningsAreBounded(t *testing.T) {
	lines := 0
	w := warnings{log: func(string) { lines++ }}
	for i := range 4 * maxWarnings {
		w.once(strconv.Itoa(i/2), "text")
	}
	if lines != maxWarnings+1 || len(w.seen) != maxWarnings {
		t.Errorf("%d lines for %d subjects", lines, len(w.seen))
	}
}

package worker

import (
	"context"
	"slices"
	"testing"

	"skein/catalog"
)

func TestAsyncCommitsAreAwaitedAndBounded(t *testing.T) {
	var a asyncCommits
	over, cancel := context.WithCancel(t.Context())
	cancel()
	end := a.begin(1, "t")
	for range maxAsyncCommits - 1 {
		a.begin(2, "other")
	}
	if a.begin(3, "late") != nil {
		t.Error("a commit beyond the bound runs in the background")
	}
	if a.await(over, 1) == nil || a.await(over, 3) != nil || !slices.Equal(a.tabletsOf("t"), []catalog.TabletID{1}) {
		t.Error("a request must wait exactly for the commits of its tablets")
	}
	if end(); a.await(over, 1) != nil || a.begin(3, "late") == nil {
		t.Error("a commit that has ended still counts")
	}
}

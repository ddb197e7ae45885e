package encoders

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"skein/internal/base/fairshare"
	"skein/storage"
)

func TestFirstSegmentDoesNotWaitForABulkWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, resumed := New(1), make(chan struct{})
		began := make(chan uint32, 3)
		for _, seq := range []uint32{7, 8, 0} {
			go e.Run(t.Context(), fairshare.User{}, seq, func() (*storage.Segment, error) {
				began <- seq
				<-resumed
				return nil, nil
			})
			synctest.Wait()
		}
		close(resumed)
		if got := []uint32{<-began, <-began, <-began}; !slices.Equal(got, []uint32{7, 0, 8}) {
			t.Errorf("the segments began in the order %v", got)
		}
	})
}

func TestEachUserHasTokensWithinABound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, resumed := New(1), make(chan struct{})
		var began atomic.Int64
		start := func(user string) int64 {
			go e.Run(t.Context(), fairshare.User{Name: user}, 1, func() (*storage.Segment, error) {
				began.Add(1)
				<-resumed
				return nil, nil
			})
			synctest.Wait()
			return began.Load()
		}
		if got := []int64{start("a"), start("a"), start("b")}; !slices.Equal(got, []int64{1, 1, 2}) {
			t.Errorf("the numbers of running segments are %v", got)
		}
		for i := range 20 {
			start(fmt.Sprint(i))
		}
		if began.Load() != 2*fullUsers {
			t.Errorf("%d segments of many users run", began.Load())
		}
		close(resumed)
		synctest.Wait()
		if began.Load() != 23 || len(e.users) != 0 {
			t.Errorf("%d segments have run, and %d users are left", began.Load(), len(e.users))
		}
	})
}

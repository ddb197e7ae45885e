package parallel

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestEachKeepsItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var started atomic.Int32
		calls, proceed := make([]int, 100), make(chan struct{})
		go func() {
			synctest.Wait()
			if n := started.Load(); n != 8 {
				t.Errorf("%d calls run at once", n)
			}
			close(proceed)
		}()
		err := Each(len(calls), 8, func(i int) error {
			started.Add(1)
			<-proceed
			calls[i]++
			return nil
		})
		for i, n := range calls {
			if err != nil || n != 1 {
				t.Fatalf("%d calls for %d, error %v", n, i, err)
			}
		}
	})
}

func TestEachStopsAtAnError(t *testing.T) {
	refused, calls := errors.New("refused"), 0
	err := Each(10, 1, func(i int) error {
		if calls++; i == 3 {
			return refused
		}
		return nil
	})
	if !errors.Is(err, refused) || calls != 4 {
		t.Errorf("%d calls, error %v", calls, err)
	}
	if err := Each(0, 0, func(int) error { return refused }); err != nil {
		t.Errorf("without calls: %v", err)
	}
}

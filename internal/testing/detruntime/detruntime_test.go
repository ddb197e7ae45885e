package detruntime

import (
	crand "crypto/rand"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"
)

func TestMain(m *testing.M) { Main(m, new(1)) }

// choices lists what the runtime chooses at one instant of the fake clock.
func choices(t *testing.T, at time.Duration) (made []string) {
	Bubble(t, uint64(at), func(*testing.T) {
		time.Sleep(at)
		var mu sync.Mutex
		note := func(what ...any) {
			mu.Lock()
			defer mu.Unlock()
			time.Sleep(time.Microsecond) // The clock advances while others wait for the mutex.
			made = append(made, fmt.Sprint(what...))
		}
		ready, set := make(chan struct{}), map[int]bool{}
		close(ready)
		for i := range 50 {
			set[i] = true
		}
		var all sync.WaitGroup
		for i := range set {
			all.Go(func() {
				<-time.After(time.Second)
				select {
				case <-ready:
					note(i, rand.Uint64())
				case <-ready:
					note(i, crand.Text())
				}
			})
		}
		all.Wait()
	})
	return made
}

func TestChoicesDependOnlyOnTheClock(t *testing.T) {
	first := choices(t, 1)
	if other := choices(t, 2); slices.Equal(first, other) {
		t.Errorf("another instant gives the same choices: %v", other)
	}
	if again := choices(t, 1); !slices.Equal(first, again) {
		t.Errorf("the same instant gives\n%v\nand then\n%v", first, again)
	}
}

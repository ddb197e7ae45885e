package worker

import (
	"testing"
	"testing/synctest"
	"time"

	"skein/exec"
)

func TestKeyGateWaitsLongerForTheFirstConsumer(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		heard    [2]time.Duration
		waited   time.Duration
		filtered bool
	}{
		"both load for long":   {[2]time.Duration{30 * s, 59 * s}, 59 * s, true},
		"the second is silent": {[2]time.Duration{30 * s, time.Hour}, 60 * s, false},
		"the first is quick":   {[2]time.Duration{0, 2 * s}, s, false},
		"both are silent":      {[2]time.Duration{time.Hour, time.Hour}, firstKeysFactor * s, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			g := &keyGate{union: &exec.KeyUnion{}, announced: make([]bool, 2), missing: 2, first: make(chan struct{}), all: make(chan struct{})}
			for output, after := range c.heard {
				defer time.AfterFunc(after, func() { g.leave(output) }).Stop()
			}
			began := time.Now()
			filtered := g.wait(t.Context(), s) != nil
			if waited := time.Since(began); filtered != c.filtered || waited != c.waited {
				t.Errorf("%s: filtered is %t after %v", name, filtered, waited)
			}
		})
	}
}

package admission

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"

	"skein/sqlstate"
)

func TestLongTextsTakeTurns(t *testing.T) {
	texts, long := NewTexts(3<<20), strings.Repeat("x", 2<<20)
	release, err := texts.Admit(t.Context(), long) // It exceeds the memory, and is alone.
	if err != nil {
		t.Fatal(err)
	}
	if _, err := texts.Admit(t.Context(), long[:maxFreeText]); err != nil {
		t.Errorf("a short text: %v", err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := texts.Admit(ended, long); !errors.Is(err, context.Canceled) {
		t.Errorf("a cancelled wait: %v", err)
	}
	second := make(chan error)
	go func() {
		_, err := texts.Admit(t.Context(), long)
		second <- err
	}()
	for texts.waiting.Load() == 0 {
		runtime.Gosched()
	}
	if _, err := texts.Admit(t.Context(), long); sqlstate.CodeOf(err) != sqlstate.OutOfMemory {
		t.Errorf("beyond the memory for waiting texts: %v", err)
	}
	release()
	if err := <-second; err != nil {
		t.Fatal(err)
	}
	texts.maxWait = 0
	if _, err := texts.Admit(t.Context(), long); sqlstate.CodeOf(err) != sqlstate.OutOfMemory {
		t.Errorf("after the longest wait: %v", err)
	}
}

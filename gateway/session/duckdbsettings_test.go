package session

import (
	"errors"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"skein/sqlstate"
)

func TestOnlyDuckDBsDialectShowsItsSettings(t *testing.T) {
	s := NewSettings("v", 0)
	if err := s.Set("skein.query_memory", "64MB"); err != nil {
		t.Fatal(err)
	}
	memory, err := s.Show("skein.query_memory")
	if err != nil {
		t.Fatal(err)
	}
	threads := strconv.Itoa(runtime.GOMAXPROCS(0))
	for name, want := range map[string]string{"Threads": threads, "memory_limit": memory.Value, "MAX_MEMORY": memory.Value} {
		if got, err := s.ShowInDialect(name, true); err != nil || got.Value != want {
			t.Errorf("%s is %q, %v, want %q", name, got.Value, err, want)
		}
		if _, err := s.ShowInDialect(name, false); sqlstate.CodeOf(err) != sqlstate.UndefinedObject {
			t.Errorf("%s in another dialect: %v", name, err)
		}
	}
	var listed []string
	for _, d := range WithDuckDBSettings([]Description{{Setting: memory}}) {
		listed = append(listed, d.Name+"="+d.Value)
	}
	if want := []string{"skein.query_memory=" + memory.Value, "memory_limit=" + memory.Value, "threads=" + threads}; !slices.Equal(listed, want) {
		t.Errorf("listed %v, want %v", listed, want)
	}
}

func TestSettingsOfDuckDBAreRefusedWithTheirAlternative(t *testing.T) {
	for name, want := range map[string]string{
		"memory_limit": "skein.query_memory", "THREADS": "GOMAXPROCS", "default_null_order": "NULLS LAST",
		"enable_progress_bar": "progress=False", "temp_directory": "Omit", "s3_region": "AWS_",
	} {
		s := NewSettings("v", 0)
		var refusal *sqlstate.Error
		if err := s.Set(name, "1"); !errors.As(err, &refusal) || !strings.Contains(refusal.Hint, want) {
			t.Errorf("%s: %#v", name, err)
		}
	}
}

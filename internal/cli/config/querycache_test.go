package config

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/pflag"
)

func TestQueryCacheSize(t *testing.T) {
	const mib = 1 << 20
	load := func(environ ...string) (Dev, error) {
		fs := pflag.NewFlagSet("dev", pflag.ContinueOnError)
		DevFlags(fs, InMemory)
		d, _, err := LoadDev(fs, append(environ, "SKEIN_MEMORY_LIMIT=1GiB", "SKEIN_CACHE=100MiB"))
		return d, err
	}
	for variable, want := range map[string][2]int64{
		"UNRELATED=1": {64, 100}, "SKEIN_QUERY_CACHE=auto": {64, 100}, "SKEIN_QUERY_CACHE=0": {0, 100}, "SKEIN_QUERY_CACHE=164MiB": {164, 200},
	} {
		d, err := load(variable)
		if got := [2]int64{d.QueryCacheBytes(&d.Memory) / mib, d.Reserved(&d.Memory) / mib}; err != nil || got != want {
			t.Errorf("%s: size and reserved MiB %v, want %v: %v", variable, got, want, err)
		}
	}
	for _, bad := range []string{"513MiB", "-1", "much"} {
		if _, err := load("SKEIN_QUERY_CACHE=" + bad); err == nil {
			t.Errorf("%s is accepted", bad)
		}
	}
}

func TestZeroInAFileTurnsTheQueryCacheOff(t *testing.T) {
	file := filepath.Join(t.TempDir(), "worker.yaml")
	if err := os.WriteFile(file, []byte("data: /data\nquery_cache: 0\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	fs := pflag.NewFlagSet("worker", pflag.ContinueOnError)
	WorkerFlags(fs)
	w, _, err := LoadWorker(fs, []string{"SKEIN_CONFIG=" + file})
	if size := w.QueryCacheBytes(&w.Memory); err != nil || size != 0 {
		t.Error(size, err)
	}
}

//go:build linux

package soak

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"skein/e2e/internal/harness"
)

const mebibyte = 1 << 20

// sample has a process's use of each resource at one time. Sizes are in MiB.
type sample map[*resource]float64

// takeSample measures a process. It also returns the pages that it has read, by the extensions of their files.
func takeSample(ctx context.Context, p *process) (_ sample, pages map[string][]byte, err error) {
	pages = map[string][]byte{}
	if pages["metrics"], err = get(ctx, p.http, "/metrics"); err != nil {
		return nil, nil, err
	}
	metrics := parseMetrics(pages["metrics"])
	s := sample{heap: metrics["go_memstats_heap_alloc_bytes"] / mebibyte, goroutines: metrics["go_goroutines"], openFiles: metrics["process_open_fds"]}
	for r, value := range s {
		if value == 0 {
			return nil, nil, fmt.Errorf("the metrics lack the %s", r.name)
		}
	}
	if s[anonymous], err = anonymousMemory(p.running.Cmd.Process.Pid); err != nil {
		return nil, nil, err
	}
	// The heap profiler keeps every call stack that it meets.
	s[anonymous] -= metrics["go_memstats_buck_hash_sys_bytes"] / mebibyte
	if p.server {
		s.addGoMemory(metrics)
		pages["heap"], err = s.addLiveHeap(ctx, p) // It comes last, because a profile takes memory.
	}
	if err == nil && p.folder != "" {
		s[files], s[disk], err = diskUse(p.folder)
	}
	return s, pages, err
}

func get(ctx context.Context, address, path string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", path, response.Status)
	}
	return io.ReadAll(response.Body)
}

// scrape returns the metrics at an address, by their names with any labels.
func scrape(ctx context.Context, address string) (map[string]float64, error) {
	page, err := get(ctx, address, "/metrics")
	return parseMetrics(page), err
}

func parseMetrics(page []byte) map[string]float64 {
	metrics := map[string]float64{}
	for line := range strings.Lines(string(page)) {
		name, text, _ := strings.Cut(strings.TrimSpace(line), " ")
		if value, err := strconv.ParseFloat(text, 64); err == nil {
			metrics[name] = value
		}
	}
	return metrics
}

// anonymousMemory includes what C code allocates, which the Go heap lacks. It leaves out mapped files.
func anonymousMemory(pid int) (float64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	var kibibytes float64
	_, err = fmt.Sscan(rest, &kibibytes)
	return kibibytes / 1024, err
}

// raftSnapshot matches the folder of a Raft snapshot and its files. The groups are the replica's folder and the snapshot's name.
var raftSnapshot = regexp.MustCompile(`^(.*)/(snapshot-[0-9A-F]{16})(?:/|$)`)

// diskUse counts the files and folders below a folder, and their allocated space. Some files are sparse.
//
// The count leaves out three bounded sets that take longer than a run to appear. They are dragonboat's 512 parent folders,
// the 251 folders of the bucket's disk cache, and the one snapshot that a replica keeps from the first truncation of its
// log on. A second snapshot counts.
func diskUse(folder string) (count, size float64, err error) {
	kept := map[string]string{} // by replica
	err = filepath.Walk(folder, func(path string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) { // The process removes files meanwhile.
			return nil
		} else if err != nil {
			return err
		}
		size += float64(info.Sys().(*syscall.Stat_t).Blocks) * 512 / mebibyte
		isCacheFolder := info.IsDir() && filepath.Base(filepath.Dir(path)) == "bucket-cache"
		bounded := isCacheFolder || strings.HasPrefix(info.Name(), "snapshot-part-")
		if match := raftSnapshot.FindStringSubmatch(path); match != nil {
			replica, snapshot := match[1], match[2]
			kept[replica] = cmp.Or(kept[replica], snapshot)
			bounded = kept[replica] == snapshot
		}
		if !bounded {
			count++
		}
		return nil
	})
	return count, size, err
}

func TestDiskUseCountsWhatCanLeak(t *testing.T) {
	folder := t.TempDir()
	countWith := func(file string) float64 {
		path := filepath.Join(folder, "snapshot-part-1", file)
		harness.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600)))
		count, _, err := diskUse(folder)
		harness.NoError(t, err)
		return count
	}
	first := countWith("snapshot-1-1/snapshot-000000000000000A/data")
	second := countWith("snapshot-1-1/snapshot-000000000000000B/data")
	tombstone := countWith("snapshot-513-2/DELETED.dragonboat")
	if first != 2 || second != 4 || tombstone != 6 {
		t.Errorf("the counts are %v, %v and %v, want 2, 4 and 6", first, second, tombstone)
	}
	cached := countWith("../bucket-cache/1/1-0")
	if got := countWith("../bucket-cache/2/2-0"); got != cached+1 {
		t.Errorf("a cached file in a new folder raises the count from %v to %v", cached, got)
	}
}

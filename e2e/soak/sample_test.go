//go:build linux

package soak

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

const mebibyte = 1 << 20

// sample has a process's use of each resource at one time. Sizes are in MiB.
type sample map[*resource]float64

// takeSample measures a process. For a server, it also returns a heap profile.
func takeSample(ctx context.Context, p *process) (_ sample, profile []byte, err error) {
	if p.server {
		for range 2 { // Each call collects the garbage. The second one also empties the pools of buffers.
			if profile, err = get(ctx, p.http, "/debug/pprof/heap?gc=1"); err != nil {
				return nil, nil, err
			}
		}
	}
	metrics, err := scrape(ctx, p.http)
	if err != nil {
		return nil, nil, err
	}
	s := sample{heap: metrics["go_memstats_heap_alloc_bytes"] / mebibyte, goroutines: metrics["go_goroutines"], openFiles: metrics["process_open_fds"]}
	for r, value := range s {
		if value == 0 {
			return nil, nil, fmt.Errorf("the metrics lack the %s", r.name)
		}
	}
	if s[anonymous], err = anonymousMemory(p.running.Cmd.Process.Pid); err != nil {
		return nil, nil, err
	}
	if p.folder != "" {
		s[files], s[disk], err = diskUse(p.folder)
	}
	return s, profile, err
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
	metrics := map[string]float64{}
	for line := range strings.Lines(string(page)) {
		name, text, _ := strings.Cut(strings.TrimSpace(line), " ")
		if value, err := strconv.ParseFloat(text, 64); err == nil {
			metrics[name] = value
		}
	}
	return metrics, err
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

// diskUse returns the number of files below a folder, and the allocated space. Some files are sparse. Folders count only
// with their space, because dragonboat slowly makes a fixed set of 512.
func diskUse(folder string) (count, size float64, err error) {
	err = filepath.Walk(folder, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			if !info.IsDir() {
				count++
			}
			size += float64(info.Sys().(*syscall.Stat_t).Blocks) * 512 / mebibyte
		} else if !errors.Is(err, fs.ErrNotExist) { // The process removes files meanwhile.
			return err
		}
		return nil
	})
	return count, size, err
}

package config

import (
	"bufio"
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"skein/internal/base/alloc"
	"skein/internal/base/pacer"
)

// Size is a number of bytes. Its text form is a whole number with an optional unit: KiB, MiB, GiB or TiB. The i and the
// B are optional.
type Size int64

// UnmarshalText reads the text form.
func (s *Size) UnmarshalText(text []byte) error {
	number := strings.TrimSpace(string(text))
	unit := strings.TrimLeft(number, "0123456789")
	number = strings.TrimSuffix(number, unit)
	n, err := strconv.ParseInt(number, 10, 64)
	if err != nil {
		return fmt.Errorf("size %q is not a number with an optional unit, for example 512MiB", text)
	}
	letter := strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(strings.TrimSpace(unit)), "b"), "i")
	shift := strings.Index("_kmgt", letter) * 10 // "" is found at 0
	if len(letter) > 1 || letter == "_" || shift < 0 || n > math.MaxInt64>>shift {
		return fmt.Errorf("size %q has no unit of KiB, MiB, GiB, TiB or is too large", text)
	}
	*s = Size(n << shift)
	return nil
}

// Memory holds the settings of the process's memory.
type Memory struct {
	// GCPercent is how much the heap may grow over what is live before it is
	// collected, as GOGC has it. Column data counts less; see package pacer.
	GCPercent int `koanf:"gc_percent"`
	// MemoryLimit bounds the anonymous memory of the process. 0 means four fifths of the machine's or container's
	// memory, or less if that leaves too little for memory that the Go runtime does not track.
	MemoryLimit Size `koanf:"memory_limit"`
	// MemoryTotal is what the container has, where no control group shows it. 0 is unknown.
	MemoryTotal Size `koanf:"memory_total"`
	// NodeMemory and QueryMemory bound the memory of sorts, hash tables and windows, for all queries and for one.
	// Operators spill beyond them. 0 derives them from the memory limit.
	NodeMemory  Size `koanf:"node_memory"`
	QueryMemory Size `koanf:"query_memory"`
	// SpillLimit bounds the temporary files of one fragment; 0 derives it from the
	// free disk space. SpillDir is where they are, "" for the default.
	SpillLimit Size   `koanf:"spill_limit"`
	SpillDir   string `koanf:"spill_dir"`
	// PProf serves the runtime's profiles on the HTTP address.
	PProf bool `koanf:"pprof"`
}

// Cache holds the settings of what a worker keeps in memory between queries.
type Cache struct {
	CacheBytes Size `koanf:"cache"` // 0 takes an eighth of the memory limit
	// QueryCache bounds the partial aggregates that repeated queries reuse. 0 turns that off.
	QueryCache AutoSize `koanf:"query_cache"`
}

// defaultGCPercent trades memory for time where there is much short-lived data
// over a small live heap, which is what streams of batches look like.
const defaultGCPercent = 100

func memoryFlags(fs *pflag.FlagSet) {
	fs.Int("gc-percent", defaultGCPercent, "growth of the heap before it is collected, in percent")
	fs.String("memory-limit", "0", "memory the process aims to stay below, for example 4GiB; 0 for 80 % of what there is, less below 2GiB")
	fs.String("memory-total", "0", "memory of the container, from which the default memory limit follows; 0 for what the system says")
	fs.String("node-memory", "0", "memory for the operators of all queries, for example 4GiB; 0 for about a third of the memory limit, half on a gateway")
	fs.String("query-memory", "0", "memory for the operators of one query, for example 256MiB; 0 for that of all, on a gateway half of it above 512MiB")
	fs.String("spill-limit", "0", "temporary files of one fragment of a query, for example 20GiB; 0 for 80 % of the free disk space")
	fs.String("spill-dir", "", "directory of temporary files; empty for spill/ in the data directory, on a gateway the system's")
	fs.Bool("pprof", false, "serve the runtime's profiles at /debug/pprof/ of the HTTP address")
}

func cacheFlags(fs *pflag.FlagSet) {
	fs.String("cache", "0", "memory for decoded columns, for example 1GiB; 0 for an eighth of the memory limit")
	fs.String("query-cache", autoWord, "memory for the partial aggregates that repeated queries reuse, for example 1GiB; 0 for none, "+autoWord+" for a sixteenth of the memory limit")
}

func (m *Memory) validate() error {
	if m.GCPercent < 10 {
		return fmt.Errorf("gc_percent is %d; it must be at least 10", m.GCPercent)
	}
	if m.MemoryLimit != 0 && m.MemoryLimit < 256<<20 {
		return fmt.Errorf("memory_limit is %d bytes; give at least 256MiB, or 0 for the default", m.MemoryLimit)
	}
	if m.MemoryTotal != 0 && m.MemoryTotal < 256<<20 {
		return fmt.Errorf("memory_total is %d bytes; give at least 256MiB, or 0 for what the system says", m.MemoryTotal)
	}
	if m.QueryMemory != 0 && m.QueryMemory < minQueryMemory || m.NodeMemory != 0 && m.NodeMemory < minQueryMemory {
		return fmt.Errorf("node_memory or query_memory is below %d bytes; give more, or 0 for the default", minQueryMemory)
	}
	return nil
}

// minQueryMemory is what operators need for their batches and buffers.
const minQueryMemory = 16 << 20

// Limit is the memory limit in bytes, 0 where none is set or can be found out.
func (m *Memory) Limit() int64 {
	if m.MemoryLimit > 0 {
		return int64(m.MemoryLimit)
	}
	total := physicalMemory()
	if given := int64(m.MemoryTotal); given > 0 && (total == 0 || given < total) {
		total = given
	}
	return defaultLimit(total)
}

// untrackedBytes is the default headroom for memory outside the Go runtime's limit: pages of the database's files, C
// stacks, and heap growth during a collection. A container that exceeds its memory gets no more.
const untrackedBytes = 400 << 20

// defaultLimit is the memory limit where there are total bytes.
func defaultLimit(total int64) int64 {
	return max(min(total/5*4, total-untrackedBytes), total/2)
}

// assumedLimit is the memory limit if the system does not report its memory.
const assumedLimit = 5 << 30

// WorkerOperators is what the operators of all queries, and of one query, may hold on
// a worker with a cache of the given size.
func (m *Memory) WorkerOperators(cache int64) (all, query int64) {
	all = m.operators(m.heap() - cache)
	return all, cmp.Or(int64(m.QueryMemory), all)
}

// GatewayOperators is WorkerOperators for a gateway. cache is that of a worker in the
// same process.
func (m *Memory) GatewayOperators(cache int64) (all, query int64) {
	all = m.operators(cmp.Or(m.Limit(), assumedLimit) - cache)
	return all, cmp.Or(int64(m.QueryMemory), max(all/2, min(all, 512<<20)))
}

// DevOperators is what the operators of a worker and a gateway in one process may
// hold together.
func (m *Memory) DevOperators(cache int64) int64 {
	return cmp.Or(2*int64(m.NodeMemory), m.operators(cmp.Or(m.Limit(), assumedLimit)-cache))
}

func (m *Memory) operators(available int64) int64 {
	return cmp.Or(int64(m.NodeMemory), max(available/2, 2*minQueryMemory))
}

// Writes is what the rows that a worker is encoding and replicating may take.
func (m *Memory) Writes() int64 { return min(cmp.Or(m.Limit(), assumedLimit)/8, 512<<20) }

// foreignBytes is the memory that C code may hold, mostly memtables of the Raft log.
const foreignBytes = 224 << 20

// heap is the part of the memory limit that the Go runtime aims at. The rest is for C
// code and for what is allocated during a collection.
func (m *Memory) heap() int64 {
	limit := cmp.Or(m.Limit(), assumedLimit)
	return limit - max(limit/5, min(foreignBytes, limit/8*3))
}

// Apply sets the runtime's limits. GOGC and GOMEMLIMIT override the defaults, but not explicit settings.
func (m *Memory) Apply() {
	if os.Getenv("GOGC") == "" || m.GCPercent != defaultGCPercent {
		pacer.Start(m.GCPercent)
	}
	if m.Limit() > 0 && (os.Getenv("GOMEMLIMIT") == "" || m.MemoryLimit > 0) {
		debug.SetMemoryLimit(m.heap())
	}
	if m.Limit() >= hugePagesFrom {
		alloc.UseHugePages()
	}
}

// hugePagesFrom is the least memory limit that has room for what huge pages waste.
const hugePagesFrom = 4 << 30

// minCache is the least default of the cache, up to a quarter of the memory limit.
const minCache = 256 << 20

// Bytes is the cache's budget.
func (c *Cache) Bytes(m *Memory) int64 {
	if c.CacheBytes > 0 {
		return int64(c.CacheBytes)
	}
	return max(m.Limit()/8, min(minCache, cmp.Or(m.Limit(), assumedLimit)/4))
}

// physicalMemory returns the machine's memory, or the limit of the process's cgroup if that is lower. It returns 0 if
// unknown.
func physicalMemory() int64 {
	total := machineMemory()
	groups, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		groups = nil // no cgroups are listed: check the roots anyway
	}
	for _, name := range limitFiles("/sys/fs/cgroup", string(groups)) {
		text, err := os.ReadFile(name)
		if err != nil {
			continue // the file belongs to another cgroup version, or to the root cgroup
		}
		if n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil && n > 0 && (total == 0 || n < total) {
			total = n
		}
	}
	return total
}

// limitFiles lists the files below root that may limit the memory of a process, given the content of /proc/self/cgroup.
// They belong to its cgroups of version 1 and 2, and to all their ancestors. A container often sees its own cgroup as
// the root, whatever its path.
func limitFiles(root, groups string) []string {
	one := filepath.Join(root, "memory")
	files := []string{filepath.Join(root, "memory.max"), filepath.Join(one, "memory.limit_in_bytes")}
	for line := range strings.Lines(groups) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3) // number, controllers, path
		if len(parts) < 3 {
			continue
		}
		for path := filepath.Clean("/" + parts[2]); path != "/"; path = filepath.Dir(path) {
			switch {
			case parts[1] == "":
				files = append(files, filepath.Join(root, path, "memory.max"))
			case slices.Contains(strings.Split(parts[1], ","), "memory"):
				files = append(files, filepath.Join(one, path, "memory.limit_in_bytes"))
			}
		}
	}
	return files
}

func machineMemory() int64 {
	f, err := os.Open("/proc/meminfo")
	if err != nil {
		return 0
	}
	defer func() { _ = f.Close() }() // only read
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if rest, ok := strings.CutPrefix(lines.Text(), "MemTotal:"); ok {
			kib, err := strconv.ParseInt(strings.TrimSpace(strings.TrimSuffix(rest, "kB")), 10, 64)
			if err != nil {
				return 0
			}
			return kib << 10
		}
	}
	return 0
}

//go:build linux

package sql_test

import (
	"fmt"
	"os"
	"regexp"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"skein/sql"
)

// BenchmarkLongStatements parses and binds statements of growing lengths. The CPU time per byte must stay the same.
// The peak of the resident memory includes the text.
func BenchmarkLongStatements(b *testing.B) {
	tables := testCatalog(b)
	for _, shape := range []struct{ name, before, element, after string }{
		{"string", "INSERT INTO t (id, note) VALUES (1, '", "line ''#''", "')"},
		{"escapes", "INSERT INTO t (id, note) VALUES (1, E'", `line #\n`, "')"},
		{"rows", "INSERT INTO t (id, note, amount) VALUES ", "(#, 'name #'::text, -#.5)", ""},
		{"expressions", "INSERT INTO t (id, note) VALUES ", "(# + 1, lower('name #'))", ""},
		{"in", "SELECT note FROM t WHERE id IN (", "#", ")"},
		{"array", "SELECT ARRAY[", "#", "]"},
	} {
		for _, mib := range []int{1, 4, 16, 64} {
			b.Run(fmt.Sprintf("%s/%dMiB", shape.name, mib), func(b *testing.B) {
				text := shape.before + elementsOf(shape.element, mib<<20-100) + shape.after
				debug.FreeOSMemory()
				if err := os.WriteFile("/proc/self/clear_refs", []byte("5"), 0); err != nil { // It resets the peak.
					b.Fatal(err)
				}
				began := cpuTime(b)
				for b.Loop() {
					statements, err := sql.Parse(text)
					if err == nil {
						_, err = sql.Bind(b.Context(), statements[0], tables, nil)
					}
					if err != nil {
						b.Fatal(err)
					}
				}
				b.ReportMetric(float64(cpuTime(b)-began)/float64(b.N*len(text)), "cpu-ns/byte")
				b.ReportMetric(peakMiB(b), "peak-MiB")
			})
		}
	}
}

// elementsOf returns a list of at most so many bytes. # is the number of an element.
func elementsOf(pattern string, bytes int) string {
	var list strings.Builder
	list.Grow(bytes)
	for i, separator := 0, ""; ; i, separator = i+1, ", " {
		element := separator + strings.ReplaceAll(pattern, "#", strconv.Itoa(i))
		if list.Len()+len(element) > bytes {
			return list.String()
		}
		list.WriteString(element)
	}
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func peakMiB(b *testing.B) float64 {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		b.Fatal(err)
	}
	kib, err := strconv.ParseFloat(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]), 64)
	if err != nil {
		b.Fatal(err)
	}
	return kib / 1024
}

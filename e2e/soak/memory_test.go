//go:build linux

package soak

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
)

// These resources are not checked. They divide a server's anonymous memory, so that its rise can be attributed.
var (
	heapSpans   = &resource{name: "heap spans in use in MiB", explains: true}
	heapIdle    = &resource{name: "idle heap that is not released in MiB", explains: true}
	stacks      = &resource{name: "stacks in MiB", explains: true}
	runtimeOwn  = &resource{name: "Go runtime's metadata in MiB", explains: true}
	goTotal     = &resource{name: "Go runtime's total in MiB", explains: true}
	outsideOfGo = &resource{name: "anonymous memory outside of Go in MiB", explains: true}
)

// memStatsLine matches a field of runtime.MemStats at the end of a heap profile in text form.
// The lines for stacks, spans and caches have the bytes in use, and then those that the runtime has obtained.
var memStatsLine = regexp.MustCompile(`(?m)^# (\w+) = (?:\d+ / )?(\d+)$`)

// addGoMemory adds the parts of the anonymous memory to a sample, from a heap profile in text form.
// The runtime counts pages that it has never touched, so the part outside of Go comes out too low by those.
//
// The profile has the heap's size right after a collection. The metric would add the garbage of writing a profile,
// which grows for as long as the process meets new call stacks.
func (s sample) addGoMemory(profile []byte) error {
	_, tail, _ := bytes.Cut(profile, []byte("\n# runtime.MemStats\n"))
	stats := map[string]float64{}
	for _, match := range memStatsLine.FindAllSubmatch(tail, -1) {
		size, err := strconv.ParseFloat(string(match[2]), 64)
		if err != nil {
			return err
		}
		stats[string(match[1])] = size / mebibyte
	}
	if stats["HeapAlloc"] == 0 || stats["Sys"] == 0 {
		return fmt.Errorf("the heap profile ends with %.200q", tail)
	}
	s[heap] = stats["HeapAlloc"]
	s[heapSpans] = stats["HeapInuse"]
	s[heapIdle] = stats["HeapIdle"] - stats["HeapReleased"]
	s[stacks] = stats["Stack"]
	s[runtimeOwn] = stats["MSpan"] + stats["MCache"] + stats["GCSys"] + stats["OtherSys"]
	s[goTotal] = s[heapSpans] + s[heapIdle] + s[stacks] + s[runtimeOwn]
	// The heap profiler keeps every call stack that it meets. It runs only because this test asks for profiles.
	s[anonymous] -= stats["BuckHashSys"]
	s[outsideOfGo] = s[anonymous] - s[goTotal]
	return nil
}

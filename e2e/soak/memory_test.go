//go:build linux

package soak

import (
	"context"
	"errors"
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

// addGoMemory adds the parts of the anonymous memory to a sample.
// The runtime counts pages that it has never touched, so the part outside of Go comes out too low by those.
func (s sample) addGoMemory(metrics map[string]float64) {
	size := func(name string) float64 { return metrics["go_memstats_"+name+"_bytes"] / mebibyte }
	s[heapSpans] = size("heap_inuse")
	s[heapIdle] = size("heap_idle") - size("heap_released")
	s[stacks] = size("stack_sys")
	s[runtimeOwn] = size("mspan_sys") + size("mcache_sys") + size("gc_sys") + size("other_sys")
	s[goTotal] = s[heapSpans] + s[heapIdle] + s[stacks] + s[runtimeOwn]
	s[outsideOfGo] = s[anonymous] - s[goTotal]
}

// addLiveHeap measures a server's heap after two collections, and returns a heap profile.
// The second collection also empties the pools of buffers.
func (s sample) addLiveHeap(ctx context.Context, p *process) (profile []byte, err error) {
	// The text form of a profile has the heap's size too, but it grows with the run and gets slow to write.
	for range 2 {
		if profile, err = get(ctx, p.http, "/debug/pprof/heap?gc=1"); err != nil {
			return nil, err
		}
	}
	metrics, err := scrape(ctx, p.http)
	if err != nil {
		return nil, err
	}
	if s[heap] = metrics["go_gc_heap_live_bytes"] / mebibyte; s[heap] == 0 {
		return nil, errors.New("the metrics lack the live heap")
	}
	return profile, nil
}

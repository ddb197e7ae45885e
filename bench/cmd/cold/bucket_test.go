package main

import (
	"testing"
	"time"
)

func TestLongestChain(t *testing.T) {
	for _, tc := range []struct {
		times [][2]int64
		want  int
	}{
		{nil, 0},
		{[][2]int64{{0, 30}, {1, 31}, {29, 59}}, 1},
		{[][2]int64{{70, 100}, {0, 30}, {1, 31}, {35, 65}}, 3},
		{[][2]int64{{0, 100}, {1, 31}, {35, 65}}, 2},
	} {
		var reads []read
		for _, at := range tc.times {
			reads = append(reads, read{began: time.UnixMilli(at[0]), ended: time.UnixMilli(at[1])})
		}
		if got := longestChain(reads); got != tc.want {
			t.Errorf("%v has a chain of %d, want %d", tc.times, got, tc.want)
		}
	}
}

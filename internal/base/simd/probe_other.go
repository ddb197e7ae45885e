//go:build !amd64

package simd

func probeWordsVector([]int32, []uint64, uint64, []uint64, []uint64) int { return 0 }

func probeTagsVector([]int32, []uint64, uint64, []uint64) int { return 0 }

func prefetchVector(*byte, int, []int32) bool { return false }

func prefetchBucketsVector([]uint64, int, uint64, []uint64) bool { return false }

package simd

func probeWordsVector(ids []int32, slots []uint64, mask uint64, hashes, keys []uint64) int {
	n := len(ids)
	if !enabled || n == 0 {
		return 0
	}
	probeWordsAVX2(&ids[0], n, &slots[:2*WordBucket][0], mask, &hashes[:n][0], &keys[:n][0])
	return n
}

func probeTagsVector(ids []int32, slots []uint64, mask uint64, hashes []uint64) int {
	n := len(ids)
	if !enabled || n == 0 {
		return 0
	}
	probeTagsAVX2(&ids[0], n, &slots[:TagBucket][0], mask, &hashes[:n][0], &hashes[0])
	return n
}

func prefetchVector(base *byte, size int, positions []int32) bool {
	prefetchPositions(base, size, &positions[0], len(positions))
	return true
}

func prefetchBucketsVector(slots []uint64, stride int, mask uint64, hashes []uint64) bool {
	prefetchHashes(address(slots), 8*stride, &hashes[0], len(hashes), mask)
	return true
}

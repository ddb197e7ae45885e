// Package cache is a scan-resistant LRU cache of decoded chunks. All tablets of a
// store share one Cache, which is safe for concurrent use. A scan larger than half
// the cache may not evict the chunks that other queries use.
package cache

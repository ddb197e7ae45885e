package storage

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
)

// memoryBucket is a Bucket. The zero value is empty.
type memoryBucket struct {
	reads atomic.Int64

	mu      sync.Mutex
	objects map[string][]byte
	outage  error
}

func (b *memoryBucket) ReadAt(_ context.Context, name string, p []byte, offset int64) error {
	b.reads.Add(1)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.outage != nil {
		return b.outage
	}
	if int64(len(b.objects[name])) < offset+int64(len(p)) {
		return ErrNoObject
	}
	copy(p, b.objects[name][offset:])
	return nil
}

func (b *memoryBucket) Create(_ context.Context, name string) (BucketUpload, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return &memoryUpload{bucket: b, name: name}, b.outage
}

type memoryUpload struct {
	bytes.Buffer
	bucket *memoryBucket
	name   string
}

func (u *memoryUpload) Commit() error {
	u.bucket.change(func(objects map[string][]byte) {
		if objects[u.name] != nil {
			panic("object " + u.name + " is written twice")
		}
		objects[u.name] = u.Bytes()
	})
	return nil
}

func (u *memoryUpload) Abort() {}

func (b *memoryBucket) change(change func(objects map[string][]byte)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.objects == nil {
		b.objects = map[string][]byte{}
	}
	change(b.objects)
}

func (b *memoryBucket) fail(outage error) { b.change(func(map[string][]byte) { b.outage = outage }) }

func (b *memoryBucket) clear() { b.change(func(objects map[string][]byte) { clear(objects) }) }

func (b *memoryBucket) remove(name string) {
	b.change(func(objects map[string][]byte) { delete(objects, name) })
}

func (b *memoryBucket) names() (names []string) {
	b.change(func(objects map[string][]byte) { names = slices.Sorted(maps.Keys(objects)) })
	return names
}

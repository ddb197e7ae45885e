package simulation

import (
	"bytes"
	"context"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"skein/sqlstate"
	"skein/storage"
)

// bucket is a process's connection to the bucket. It implements consensus.Bucket.
type bucket struct {
	sim     *simulation
	process *process
}

var errBucket = sqlstate.New(sqlstate.IOError, "the bucket does not answer")

// request lets effect run after a delay, even if the caller has given up or crashed by then. Either of the request and its
// answer may be lost.
func (b bucket) request(ctx context.Context, verb, name string, effect func()) error {
	s, p := b.sim, b.process
	if p.dead {
		return errBucket
	}
	fails := func() bool { return p.isolated || s.faults.active && s.chance(10*s.knobs.Loss) }
	answer := make(chan error, 1)
	s.after(s.bucketLatency(), func() {
		arrives := !fails()
		s.tracef("%s > bucket %s %s, arrives: %t", p.name, verb, name, arrives)
		if arrives {
			effect()
			if isObject(name) {
				s.result.Counts["objects: "+verb]++
				s.step(commitStep, p, p)
			}
		}
		s.after(s.bucketLatency(), func() {
			if arrives && !p.dead && !fails() {
				answer <- nil
				return
			}
			s.result.Counts["failed requests to the bucket"]++
			answer <- errBucket
		})
	})
	select {
	case err := <-answer:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// bucketLatency is now and then long enough for a new leader and a sweep.
func (s *simulation) bucketLatency() time.Duration {
	if s.faults.active && s.chance(s.knobs.Stall) {
		return s.between(0, 12*time.Second)
	}
	return s.latency()
}

func isObject(name string) bool {
	_, _, _, _, ok := storage.ParseObjectName(name)
	return ok
}

// Location implements consensus.Bucket.
func (bucket) Location() string { return "s3://simulation" }

// Read implements consensus.Bucket.
func (b bucket) Read(ctx context.Context, name string) ([]byte, error) {
	var data []byte
	var exists bool
	if err := b.request(ctx, "read", name, func() { data, exists = b.sim.objects[name] }); err != nil {
		return nil, err
	}
	if !exists {
		return nil, fs.ErrNotExist
	}
	return bytes.Clone(data), nil
}

// ReadAt implements consensus.Bucket.
func (b bucket) ReadAt(ctx context.Context, name string, p []byte, offset int64) error {
	data, err := b.Read(ctx, name)
	if err == nil && copy(p, data[min(int(offset), len(data)):]) < len(p) {
		return storage.ErrNoObject
	}
	return err
}

// Write implements consensus.Bucket.
func (b bucket) Write(ctx context.Context, name string, data []byte) error {
	s := b.sim
	data = bytes.Clone(data)
	return b.request(ctx, "write", name, func() {
		if s.objects[name] != nil && isObject(name) {
			s.failf("object %s is written twice", name)
		}
		s.objects[name] = data
	})
}

// Remove implements consensus.Bucket.
func (b bucket) Remove(ctx context.Context, name string) error {
	return b.request(ctx, "remove", name, func() { delete(b.sim.objects, name) })
}

// Walk implements consensus.Bucket.
func (b bucket) Walk(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	var listed map[string][]byte
	if err := b.request(ctx, "list", prefix, func() { listed = maps.Clone(b.sim.objects) }); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(listed)) {
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		if err := visit(name, int64(len(listed[name]))); err != nil {
			return err
		}
	}
	return nil
}

// Create implements consensus.Bucket.
func (b bucket) Create(ctx context.Context, name string) (storage.BucketUpload, error) {
	return &upload{write: func(data []byte) error { return b.Write(ctx, name, data) }}, nil
}

// upload implements storage.BucketUpload with one request.
type upload struct {
	bytes.Buffer
	write func([]byte) error
}

// Commit implements storage.BucketUpload.
func (u *upload) Commit() error { return u.write(u.Bytes()) }

// Abort implements storage.BucketUpload.
func (u *upload) Abort() {}

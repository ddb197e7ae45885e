package sweep

import (
	"context"
	"fmt"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"skein/internal/metastore/sweepstate"
	"skein/storage"
)

// CheckedUploads returns a bucket that calls check, which is Sweeper.Check, around uploads:
//
//   - before the first one, so that another cluster with this id does not take the object for its own garbage
//   - after each, so that a copy which lacks the object lacks a marker too, even if this cluster stops now
//
// Uploads that end together share a check.
func CheckedUploads(bucket storage.Bucket, check func(context.Context) (sweepstate.State, error)) storage.Bucket {
	return &checkedBucket{Bucket: bucket, check: check, turn: semaphore.NewWeighted(1)}
}

type checkedBucket struct {
	storage.Bucket
	check func(context.Context) (sweepstate.State, error)
	turn  *semaphore.Weighted
	// begun counts the checks, and passed is the number of the last one that has succeeded.
	begun, passed atomic.Uint64
}

// checkAfter returns once a check with a number above n has succeeded.
func (b *checkedBucket) checkAfter(ctx context.Context, n uint64) error {
	if b.passed.Load() > n {
		return nil
	}
	if err := b.turn.Acquire(ctx, 1); err != nil {
		return err
	}
	defer b.turn.Release(1)
	if b.passed.Load() > n {
		return nil
	}
	number := b.begun.Add(1)
	if _, err := b.check(ctx); err != nil {
		return fmt.Errorf("writing the cluster's marker: %w", err)
	}
	b.passed.Store(number)
	return nil
}

// Create implements storage.Bucket.
func (b *checkedBucket) Create(ctx context.Context, name string) (storage.BucketUpload, error) {
	if err := b.checkAfter(ctx, 0); err != nil {
		return nil, err
	}
	upload, err := b.Bucket.Create(ctx, name)
	if err != nil {
		return nil, err
	}
	return checkedUpload{upload, func() error { return b.checkAfter(ctx, b.begun.Load()) }}, nil
}

type checkedUpload struct {
	storage.BucketUpload
	check func() error
}

// Commit implements storage.BucketUpload.
func (u checkedUpload) Commit() error {
	if err := u.BucketUpload.Commit(); err != nil {
		return err
	}
	return u.check()
}

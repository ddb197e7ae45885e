package storage

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"skein/catalog"
	"skein/storage/internal/bucket"
	"skein/storage/internal/manifest"
)

// The types of a store's bucket. See [bucket.Backend].
type (
	Bucket       = bucket.Backend
	BucketUpload = bucket.Upload
	BucketUsage  = bucket.Usage
	Object       = bucket.Object
)

// ErrNoObject is what a Bucket's error wraps if an object is missing or too short.
var ErrNoObject = fs.ErrNotExist

// IsBucketError reports whether an error comes from the bucket, and so says nothing about the local replica.
func IsBucketError(err error) bool { return bucket.IsError(err) }

func (s *Store) newBucketClient() *bucket.Client {
	return bucket.NewClient(bucket.Config{
		Backend: s.opts.Bucket, CacheDir: s.opts.BucketCacheDir, CacheBytes: s.opts.BucketCacheBytes,
		Room:   func() bool { return !s.scarce.Load() },
		Memory: min(s.opts.CacheBytes/4, 128<<20), Charge: s.cache.Charge,
	})
}

// HasBucket reports whether Options.Bucket is set.
func (s *Store) HasBucket() bool { return s.opts.Bucket != nil }

// BucketUsage returns the counters of the store's bucket and of its disk cache.
func (s *Store) BucketUsage() BucketUsage { return s.bucket.Usage() }

// VerifyObject reads a whole object past the caches, and checks its checksums.
func (s *Store) VerifyObject(ctx context.Context, o Object, pace Pace) error {
	return s.bucket.Verify(ctx, o, o.Size, pace)
}

// maxScarceBytes bounds the free space below which cold rows give way, unless history does so earlier.
const maxScarceBytes = 16 << 30

// scarcity returns by how many bytes the volume has too little free space to cache pages, or to wait for rows to become cold.
// It is negative if the volume has so many more.
func (s *Store) scarcity() int64 {
	space, known := s.Space()
	if !known {
		return -1 << 62
	}
	wanted := max(min(space.Total/5, maxScarceBytes), space.Total/100*int64(s.opts.HistoryMinFree))
	return wanted - space.Spare(0)
}

// trimBucketCache frees what the caches of the bucket can do without. The disk cache gives way before rows cool early.
func (s *Store) trimBucketCache() {
	if !s.HasBucket() {
		return
	}
	missing := s.scarcity()
	s.scarce.Store(missing > 0)
	s.bucket.Trim(missing)
}

// ColdBytes returns how many of Bytes are in the bucket.
func (t *Tablet) ColdBytes() (n uint64) {
	v := t.views.current()
	for i := 0; v.spans.moved > 0 && i < len(v.manifest); i++ {
		n += uint64(v.manifest[i].Meta.ColdBytes())
	}
	return n
}

// LocalBytes returns how many of Bytes are on the disk.
func (t *Tablet) LocalBytes() uint64 {
	v := t.views.current()
	n := v.idMapBytes()
	for _, s := range v.manifest {
		n += uint64(s.Meta.LocalBytes())
	}
	return n
}

// Objects says which objects a replica needs.
type Objects struct {
	// Named are those that the log has made part of the tablet.
	Named []Object
	// Held has their names, that of an open claim, and those that the replica still reads before a switch, or for an open snapshot.
	Held []string
	// Settled is the number of the last claim that has ended. An object of that claim or an earlier one, which Held
	// lacks, can never become part of the tablet. That is true however stale the replica is.
	Settled uint64
}

// Objects waits for a running Apply.
func (t *Tablet) Objects() Objects {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	spans := t.state.replicated.spans
	o := Objects{Held: t.views.obsoleteObjects(), Settled: spans.claims}
	if spans.open != nil {
		o.Settled--
	}
	for _, c := range spans.cold {
		o.Named = append(o.Named, c.object)
	}
	o.Held = append(o.Held, t.state.objectNames()...)
	slices.Sort(o.Held)
	o.Held = slices.Compact(o.Held)
	return o
}

// objectNames lists the objects of a state. A name may repeat.
func (st *tabletState) objectNames() (names []string) {
	for _, c := range st.replicated.spans.cold {
		names = append(names, c.object.Name)
	}
	for _, c := range st.claimsWithItems() {
		if !c.returns() {
			names = append(names, c.Object)
		}
	}
	return appendObjectNames(names, st.local.manifest)
}

// appendObjectNames appends the objects of some segments. A name may repeat.
func appendObjectNames(names []string, segments []*manifest.Entry) []string {
	for _, s := range segments {
		if isCold(s) && (len(names) == 0 || names[len(names)-1] != s.Meta.Cold.Object.Name) {
			names = append(names, s.Meta.Cold.Object.Name)
		}
	}
	return names
}

func objectName(cluster string, table catalog.TableID, tablet catalog.TabletID, claim, token uint64) string {
	return fmt.Sprintf("%s/%d/%d/%d-%016x", cluster, table, tablet, claim, token)
}

// ParseObjectName returns the parts of an object's name. It reports false for a name that no store has made.
func ParseObjectName(name string) (cluster string, table catalog.TableID, tablet catalog.TabletID, claim uint64, ok bool) {
	cluster, rest, _ := strings.Cut(name, "/")
	fields := strings.FieldsFunc(rest, func(r rune) bool { return r == '/' || r == '-' })
	var numbers [4]uint64
	for i, base := range [...]int{10, 10, 10, 16} {
		if i < len(fields) {
			numbers[i], _ = strconv.ParseUint(fields[i], base, 64) // A malformed number changes the name below.
		}
	}
	table, tablet, claim = catalog.TableID(numbers[0]), catalog.TabletID(numbers[1]), numbers[2]
	return cluster, table, tablet, claim, cluster != "" && name == objectName(cluster, table, tablet, claim, numbers[3])
}

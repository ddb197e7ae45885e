package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/cmd/skein/internal/backupstore"
	"skein/internal/files/store"
	"skein/internal/metastore"
)

const (
	// bucketReuse bounds the age of reused objects in a bucket whose retention is not known.
	bucketReuse = 30 * 24 * time.Hour
	// bucketSample is how many bytes of the reused objects a backup downloads from a bucket to verify them, on average.
	bucketSample = 16 << 20
)

// reuseLimit returns the greatest age of a file that a new backup lists. A bucket's lifecycle rules go by that age,
// and would otherwise take the unchanged rows out of all backups at once.
func (o Options) reuseLimit() time.Duration {
	if store.IsObject(o.Location) {
		return cmp.Or(o.ReuseFor, o.KeepFor, bucketReuse)
	}
	return cmp.Or(o.ReuseFor, o.KeepFor, math.MaxInt64)
}

// reuseCheck finds and verifies the existing files that a backup may reuse.
type reuseCheck struct {
	*backup
	candidates map[string]candidate // by path
	// objects has the files of the candidates and of their deletions, by path.
	objects   map[string]*object
	announced map[string]bool
	sample    sample
}

// object has two times by the store's clock, in Unix milliseconds: when a file was written, and when the manifest or
// the entry that lists it was. The first is 0 if the file is missing.
type object struct{ written, listed int64 }

// findReusable fills b.known. It runs before the snapshot, whose transaction would otherwise be idle for too long.
func (b *backup) findReusable(ctx context.Context, now *metastore.MetaSnapshot) (err error) {
	r := &reuseCheck{backup: b, candidates: map[string]candidate{}, objects: map[string]*object{}}
	if err := r.readManifests(ctx, now); err != nil {
		return err
	}
	if err := b.to.walkData(ctx, func(e backupstore.Entry) error { return r.found(ctx, e) }); err != nil {
		return err
	}
	r.announced, err = b.to.announced(ctx)
	if err != nil {
		return err
	}
	byOrigins := hasOrigins(now.Compatibility)
	candidates := slices.Collect(maps.Values(r.candidates))
	rand.Shuffle(len(candidates), func(i, j int) { candidates[i], candidates[j] = candidates[j], candidates[i] }) // Each backup takes another sample.
	return each(ctx, b.Jobs, candidates, func(ctx context.Context, c candidate) error {
		if byOrigins && c.Source == nil {
			return nil
		}
		c.intact = r.usable(ctx, c.Whole())
		c.lostFlags = c.intact && c.Deleted != nil && !r.usable(ctx, c.Deleted.Flags)
		b.known.add(c)
		return nil
	})
}

// readManifests takes for each table the files of the latest backup that has it. The files of another cluster, and those
// for other recipients, are no candidates.
func (r *reuseCheck) readManifests(ctx context.Context, now *metastore.MetaSnapshot) error {
	written, err := r.to.manifestTimes(ctx)
	if err != nil {
		return err
	}
	wanted := map[catalog.TableID]bool{}
	for _, t := range now.Tables {
		wanted[t.ID] = true
	}
	var skipped bool
	for _, name := range slices.Backward(r.to.manifests) {
		m, err := r.to.readManifest(ctx, name)
		if isUnreadable(err) { // Pruning reports damage.
			skipped = true
			continue
		} else if err != nil {
			return err
		}
		if m.cluster() != now.ClusterID || m.recipients() != r.Keys.Fingerprint() {
			break
		}
		for _, t := range m.Tables {
			if !wanted[t.ID] {
				continue
			}
			delete(wanted, t.ID)
			r.known.tables[t.ID] = t
			for _, f := range t.Files {
				r.candidates[f.Path] = candidate{file: f, listed: true, overtaken: skipped}
			}
			for _, f := range filesOf([]*rows{t}) {
				r.objects[f.Path] = &object{listed: written[name].UnixMilli()}
			}
		}
		if m.excludedCount() == 0 || len(wanted) == 0 {
			break
		}
	}
	return nil
}

// found records the time of a file in the location, or takes the file of an interrupted backup from its entry.
func (r *reuseCheck) found(ctx context.Context, e backupstore.Entry) error {
	if o := r.objects[e.Name]; o != nil {
		o.written = e.Modified
	}
	path, isEntry := strings.CutSuffix(e.Name, doneSuffix)
	if !isEntry || r.objects[path] != nil {
		return nil
	}
	// Without a readable entry, the rows are copied again.
	if text, err := r.to.store.Read(ctx, e.Name); err == nil {
		if f := (file{}); json.Unmarshal(text, &f) == nil && f.Path == path && f.Deleted == nil && f.Encrypted() == r.Keys.Encrypts() {
			r.candidates[path] = candidate{file: f, overtaken: len(r.to.manifests) > 0}
			r.objects[path] = &object{written: e.Modified, listed: e.Modified} // An entry is as old as its file.
		}
	}
	return ctx.Err()
}

// usable reports whether a new backup may list a file. If not, it notes why.
func (r *reuseCheck) usable(ctx context.Context, f file) bool {
	o := r.objects[f.Path]
	if r.announced[f.Path] {
		return false
	}
	if o.written != 0 && time.Since(time.UnixMilli(o.written)) > r.reuseLimit() {
		r.note("the rows of files that are older than %s are copied again; see --reuse-for", r.reuseLimit())
		return false
	}
	var err error
	if r.mustRead(f, o) {
		err = r.to.store.Check(ctx, f, &r.meter.Progress)
	} else {
		err = r.to.store.Probe(ctx, f)
	}
	if err != nil && ctx.Err() == nil {
		r.note("a file is not reused: %s", brief(err))
	}
	return err == nil
}

// mustRead reports whether a file is compared with its checksum. Downloading a whole bucket would cost as much as a full
// backup, and a bucket verifies what it stores. So only a sample is read there, and what has been overwritten.
func (r *reuseCheck) mustRead(f file, o *object) bool {
	return r.CheckAll || !store.IsObject(r.Location) || o.written > o.listed || r.sample.takes(f.Bytes, rand.Float64())
}

// sample chooses the first bucketSample bytes of the files that it is offered. A checksum covers a whole file, so the file
// that crosses the limit is taken with the probability of its share below the limit. A file of any size thus gets its turn,
// and a sample exceeds the limit by at most one file.
type sample struct{ offered atomic.Int64 }

// takes reports whether the next file is in the sample. chance is a random number from 0 up to 1.
func (s *sample) takes(bytes int64, chance float64) bool {
	room := bucketSample - (s.offered.Add(bytes) - bytes)
	return chance*float64(bytes) < float64(room)
}

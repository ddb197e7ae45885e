package iceberg

import (
	"context"
	"fmt"

	"skein/internal/files/lake"
)

const (
	// maxKeptFiles bounds the selected files of a manifest that are cached for the next snapshot.
	maxKeptFiles = 128
	// Assumed sizes in memory, without texts.
	selectedFileBytes = 768
	boundBytes        = 128
)

// manifestKey names the bytes of a manifest in a lake.Cache. A table never rewrites a manifest.
type manifestKey struct {
	table, url       string
	length, snapshot int64
}

// selectedKey names the batch that a selection takes from a manifest. It has all that the batch depends on.
type selectedKey struct {
	manifestKey
	selection      uint64
	sequence       int64
	spec           int32
	from, to, keys string
}

// readManifest emits the selected files of a manifest. emit must not change or keep their slices. Small results are
// cached, so after a commit the same selection need not decode the old manifests again.
func (w *snapshotReader) readManifest(ctx context.Context, m *manifestFile, emit func(batch) error) error {
	key := selectedKey{manifestKey{w.UUID, w.url(m.Path), m.Length, m.SnapshotID}, w.by.ID, m.Sequence, m.SpecID, w.from, w.to, fmt.Sprint(w.keys)}
	local := w.store.LocalKey(ctx, key.url)
	if all, ok := w.by.Cache.GetOf(key, local).(batch); ok {
		return emit(all)
	}
	all, keeps := batch{}, w.by.ID != 0
	err := w.decodeManifest(ctx, key.manifestKey, local, m, func(b batch) error {
		if keeps = keeps && all.files()+b.files() <= maxKeptFiles; keeps {
			all.add(b)
		}
		return emit(b)
	})
	if err == nil && keeps {
		w.by.Cache.PutOf(key, local, all, all.bytes())
	}
	return err
}

func (w *snapshotReader) decodeManifest(ctx context.Context, key manifestKey, local string, m *manifestFile, emit func(batch) error) (err error) {
	data, cached := w.by.Cache.GetOf(key, local).([]byte)
	if !cached {
		if data, err = readFile(ctx, w.store, key.url); err != nil {
			return err
		}
	}
	f, err := parseAvro(key.url, data)
	if err != nil {
		return err
	}
	if err = w.manifest(ctx, m, f, emit); err == nil && !cached {
		w.by.Cache.PutOf(key, local, data, len(data))
	}
	return err
}

func (b *batch) files() int { return len(b.data) + len(b.deletes) }

func (b *batch) add(more batch) {
	*b = batch{append(b.data, more.data...), append(b.deletes, more.deletes...), b.skipped + more.skipped}
}

func (b *batch) bytes() int {
	n := selectedFileBytes * b.files()
	for _, f := range b.data {
		n += 2*len(f.URL) + boundsBytes(f.Bounds)
	}
	for _, f := range b.deletes {
		n += 3*len(f.URL) + boundsBytes(f.keys)
	}
	return n
}

func boundsBytes(bounds []lake.Bounds) int {
	n := boundBytes * len(bounds)
	for _, b := range bounds {
		for _, v := range [...]lake.Value{b.Min, b.Max} {
			text, _ := v.(string)
			data, _ := v.([]byte)
			n += len(text) + len(data)
		}
	}
	return n
}

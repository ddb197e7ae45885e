package bucket

import (
	"container/list"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
)

// pageKey names one page of one object.
type pageKey struct {
	object uint64 // identity.key
	page   int64
}

// diskCache keeps pages in a file each, and evicts the least recently used. It is safe for concurrent use. A page that
// cannot be written or read is simply not cached.
type diskCache struct {
	dir   string
	limit int64       // 0 turns the cache off
	room  func() bool // whether the volume can spare the space for a page

	mu    sync.Mutex
	pages map[pageKey]*list.Element
	order list.List // of cachedPage, the most recently used first
	bytes int64
}

type cachedPage struct {
	key   pageKey
	bytes int64
}

// folders is the number of folders over which the files are spread.
const folders = 251

func (d *diskCache) path(k pageKey) string {
	name := append(make([]byte, 0, len(d.dir)+40), d.dir...)
	name = strconv.AppendUint(append(name, filepath.Separator), k.object%folders, 10)
	name = strconv.AppendUint(append(name, filepath.Separator), k.object, 16)
	return string(strconv.AppendInt(append(name, '-'), k.page, 10))
}

// load adopts the pages that an earlier process has left, as the first to be evicted.
func (d *diskCache) load(ctx context.Context) {
	for folder := 0; folder < folders && ctx.Err() == nil; folder++ {
		dir := filepath.Join(d.dir, strconv.Itoa(folder))
		files, _ := os.ReadDir(dir) // It may not exist yet.
		for _, f := range files {
			var k pageKey
			if _, err := fmt.Sscanf(f.Name(), "%x-%d", &k.object, &k.page); err != nil || d.path(k) != filepath.Join(dir, f.Name()) {
				continue
			}
			if info, err := f.Info(); err == nil {
				d.add(cachedPage{k, info.Size()}, d.order.PushBack)
			}
		}
	}
}

func (d *diskCache) size() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.bytes
}

// touch reports whether a page is cached, and counts as its use.
func (d *diskCache) touch(k pageKey) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	e := d.pages[k]
	if e != nil {
		d.order.MoveToFront(e)
	}
	return e != nil
}

// read fills p from an offset in a page.
func (d *diskCache) read(k pageKey, p []byte, offset int64) error {
	return readFileAt(d.path(k), p, offset)
}

// write adds a page, and reports whether it has.
func (d *diskCache) write(k pageKey, page []byte) bool {
	if d.limit < pageBytes || !d.room() {
		return false
	}
	path := d.path(k)
	err := os.WriteFile(path, page, 0o600)
	if os.IsNotExist(err) && os.MkdirAll(filepath.Dir(path), 0o700) == nil {
		err = os.WriteFile(path, page, 0o600)
	}
	if err != nil {
		_ = os.Remove(path)
		return false
	}
	d.add(cachedPage{k, int64(len(page))}, d.order.PushFront)
	return true
}

func (d *diskCache) add(p cachedPage, push func(any) *list.Element) {
	d.mu.Lock()
	if d.pages[p.key] == nil {
		d.pages[p.key], d.bytes = push(p), d.bytes+p.bytes
	}
	d.mu.Unlock()
	d.shrinkTo(d.limit)
}

// shrinkTo evicts pages until the rest fit.
func (d *diskCache) shrinkTo(bytes int64) {
	for {
		d.mu.Lock()
		oldest := d.order.Back()
		if oldest == nil || d.bytes <= bytes {
			d.mu.Unlock()
			return
		}
		k := oldest.Value.(cachedPage).key
		d.mu.Unlock()
		d.remove(k)
	}
}

func (d *diskCache) remove(k pageKey) {
	d.mu.Lock()
	if e := d.pages[k]; e != nil {
		d.bytes -= d.order.Remove(e).(cachedPage).bytes
		delete(d.pages, k)
	}
	d.mu.Unlock()
	_ = os.Remove(d.path(k)) // The next start finds a file that stays.
}

func readFileAt(path string, p []byte, offset int64) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	_, err = f.ReadAt(p, offset)
	_ = f.Close() // Nothing was written.
	return err
}

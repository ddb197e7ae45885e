package bucket

import (
	"container/list"
	"context"
	"fmt"
	"math/bits"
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

// An extent is extentPages adjacent pages of an object. The cache keeps those that it has in one sparse file, so that it reads and
// writes a range with one call.
const (
	extentPages = 32
	extentBytes = extentPages * pageBytes
)

// extent returns the key of the extent's first page.
func (k pageKey) extent() pageKey { return pageKey{k.object, k.page - k.page%extentPages} }

// pageSet has a bit for each page of an extent.
type pageSet uint32

// pagesOf returns the pages that have some bytes of an extent.
func pagesOf(offset, size int64) pageSet {
	end := (offset + size + pageBytes - 1) / pageBytes
	return pageSet(1<<end - 1<<(offset/pageBytes))
}

// bytes counts an object's short last page in full.
func (s pageSet) bytes() int64 { return int64(bits.OnesCount32(uint32(s))) * pageBytes }

// diskCache keeps pages in files, and evicts the least recently used extent. It is safe for concurrent use. A page that cannot be
// written or read is simply not cached. A crash or a race with an eviction may leave wrong bytes, so its user verifies all that it reads.
type diskCache struct {
	dir   string
	limit int64       // 0 turns the cache off
	room  func() bool // whether the volume can spare the space for more pages

	mu      sync.Mutex
	extents map[pageKey]*list.Element
	order   list.List // of *cachedExtent, the most recently used first
	bytes   int64
}

type cachedExtent struct {
	key   pageKey
	pages pageSet
}

// folders is the number of folders over which the files are spread.
const folders = 251

func (d *diskCache) path(extent pageKey) string {
	name := append(make([]byte, 0, len(d.dir)+40), d.dir...)
	name = strconv.AppendUint(append(name, filepath.Separator), extent.object%folders, 10)
	name = strconv.AppendUint(append(name, filepath.Separator), extent.object, 16)
	return string(strconv.AppendInt(append(name, '-'), extent.page, 10))
}

// load adopts the extents that an earlier process has left, as the first to be evicted.
func (d *diskCache) load(ctx context.Context) {
	for folder := 0; folder < folders && ctx.Err() == nil; folder++ {
		dir := filepath.Join(d.dir, strconv.Itoa(folder))
		files, _ := os.ReadDir(dir) // It may not exist yet.
		for _, f := range files {
			var k pageKey
			path := filepath.Join(dir, f.Name())
			if _, err := fmt.Sscanf(f.Name(), "%x-%d", &k.object, &k.page); err == nil && d.path(k.extent()) == path {
				d.add(k, writtenPages(path), d.order.PushBack)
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
	e := d.extents[k.extent()]
	if e == nil || e.Value.(*cachedExtent).pages>>(k.page%extentPages)&1 == 0 {
		return false
	}
	d.order.MoveToFront(e)
	return true
}

// read fills p from an offset in an object. The bytes lie within one extent.
func (d *diskCache) read(object uint64, p []byte, offset int64) error {
	return readFileAt(d.path(pageKey{object, offset / pageBytes}.extent()), p, offset%extentBytes)
}

// write adds adjacent pages of one extent, and reports whether it has.
func (d *diskCache) write(first pageKey, pages []byte) bool {
	if d.limit < int64(len(pages)) || !d.room() {
		return false
	}
	offset := first.page % extentPages * pageBytes
	if err := writeFileAt(d.path(first.extent()), pages, offset); err != nil {
		d.remove(first)
		return false
	}
	d.add(first.extent(), pagesOf(offset, int64(len(pages))), d.order.PushFront)
	return true
}

func (d *diskCache) add(extent pageKey, pages pageSet, push func(any) *list.Element) {
	d.mu.Lock()
	if e := d.extents[extent]; e != nil {
		d.order.MoveToFront(e)
	} else {
		d.extents[extent] = push(&cachedExtent{key: extent})
	}
	cached := d.extents[extent].Value.(*cachedExtent)
	d.bytes += (pages &^ cached.pages).bytes()
	cached.pages |= pages
	d.mu.Unlock()
	d.shrinkTo(d.limit)
}

// shrinkTo evicts extents until the rest fit.
func (d *diskCache) shrinkTo(bytes int64) {
	for {
		d.mu.Lock()
		oldest := d.order.Back()
		if oldest == nil || d.bytes <= bytes {
			d.mu.Unlock()
			return
		}
		k := oldest.Value.(*cachedExtent).key
		d.mu.Unlock()
		d.remove(k)
	}
}

// remove evicts the extent of a page.
func (d *diskCache) remove(k pageKey) {
	d.mu.Lock()
	if e := d.extents[k.extent()]; e != nil {
		d.bytes -= d.order.Remove(e).(*cachedExtent).pages.bytes()
		delete(d.extents, k.extent())
	}
	d.mu.Unlock()
	_ = os.Remove(d.path(k.extent())) // The next start finds a file that stays.
}

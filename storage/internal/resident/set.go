package resident

import (
	"crypto/rand"
	"errors"
	"strconv"
	"strings"
	"sync"

	"skein/catalog"
	"skein/storage/internal/cache"
	"skein/storage/internal/segment"
)

// ErrGone says that the segment of a placeholder was given up before the placeholder reached its tablet.
var ErrGone = errors.New("the rows of a temporary table are no longer in memory")

// Set holds the resident segments of a store. It is safe for concurrent use.
type Set struct {
	cache  *cache.Cache
	budget int64
	id     string // begins each name

	mu     sync.Mutex
	used   int64
	count  uint64 // of the names so far
	byName map[string]*Slot
	byMeta map[*segment.Meta]*Slot
}

// Slot is the room of one segment.
type Slot struct {
	set    *Set
	tablet catalog.TabletID
	name   string

	// The Set's lock guards these.
	bytes  int64
	meta   *segment.Meta // nil until Fill
	staged bool          // the tablet has the segment, and so decides when it goes
}

// NewSet returns an empty set, which takes up to budget bytes from a cache.
func NewSet(c *cache.Cache, budget int64) *Set {
	return &Set{cache: c, budget: budget, id: rand.Text(), byName: map[string]*Slot{}, byMeta: map[*segment.Meta]*Slot{}}
}

// Used returns the bytes of all slots.
func (s *Set) Used() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used
}

// Reserve returns room for a segment of about some bytes, or nil if the budget lacks them. The caller must close the slot.
func (s *Set) Reserve(tablet catalog.TabletID, bytes int64) *Slot {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.used+bytes > s.budget {
		return nil
	}
	s.count++
	slot := &Slot{set: s, tablet: tablet, name: s.id + strconv.FormatUint(s.count, 10)}
	s.byName[slot.name] = slot
	s.resize(slot, bytes)
	return slot
}

func (s *Set) resize(slot *Slot, bytes int64) {
	s.used += bytes - slot.bytes
	s.cache.Charge(bytes - slot.bytes)
	slot.bytes = bytes
}

func (s *Set) remove(slot *Slot) {
	s.resize(slot, 0)
	delete(s.byName, slot.name)
	delete(s.byMeta, slot.meta)
}

// Fill puts a segment without a key into the slot, and returns its placeholder.
func (slot *Slot) Fill(rows *segment.Segment) (*segment.Segment, error) {
	meta, err := rows.InMemory()
	if err != nil {
		return nil, err
	}
	s := slot.set
	s.mu.Lock()
	if s.byName[slot.name] != nil { // Otherwise the tablet was dropped.
		slot.meta, s.byMeta[meta] = meta, slot
		s.resize(slot, int64(rows.Bytes())+meta.DecodedSize())
	}
	s.mu.Unlock()
	return segment.NewPlaceholder(meta, []byte(slot.name))
}

// Close frees the slot, unless its placeholder has reached the tablet.
func (slot *Slot) Close() {
	s := slot.set
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slot.staged {
		s.remove(slot)
	}
}

// Resolve returns the metadata with which a tablet reads a stored segment, given its summary and its first part. That is
// the summary, except for a placeholder of this set. The tablet then owns the resident segment until Release or DropTablet.
func (s *Set) Resolve(summary *segment.Meta, part []byte) (*segment.Meta, error) {
	if !summary.IsPlaceholder() {
		return summary, nil
	}
	name, err := segment.PlaceholderName(part)
	if err != nil || !strings.HasPrefix(string(name), s.id) {
		return summary, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	slot := s.byName[string(name)]
	if slot == nil {
		return nil, ErrGone
	}
	slot.staged = true
	return slot.meta, nil
}

// Release frees the segment of some metadata, if it is a resident one.
func (s *Set) Release(meta *segment.Meta) {
	if meta == nil || meta.Memory == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if slot := s.byMeta[meta]; slot != nil {
		s.remove(slot)
	}
}

// DropTablet frees all segments of a tablet.
func (s *Set) DropTablet(id catalog.TabletID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, slot := range s.byName {
		if slot.tablet == id {
			s.remove(slot)
		}
	}
}

package sweep

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/internal/proto/consistency"
	"skein/storage"
)

// pageTimeout bounds the wait for one page of a worker's objects.
const pageTimeout = 30 * time.Second

// Page answers consistency.ListObjects with about limit entries. replicas yields those from after.Tablet on, by id.
func Page(replicas iter.Seq2[catalog.TabletID, storage.Objects], after consistency.Object, limit int) *consistency.ObjectPage {
	page := &consistency.ObjectPage{Settled: map[catalog.TabletID]uint64{}}
	for id, objects := range replicas {
		page.Settled[id] = objects.Settled
		sizes := make(map[string]int64, len(objects.Held))
		for _, name := range objects.Held {
			sizes[name] = 0
		}
		for _, o := range objects.Named {
			sizes[o.Name] = o.Size
		}
		for _, name := range slices.Sorted(maps.Keys(sizes)) {
			if id == after.Tablet && name <= after.Name {
				continue
			}
			page.More = len(page.Held) >= limit
			if page.More && page.Held[len(page.Held)-1].Tablet != id { // The replica may close before the next page.
				delete(page.Settled, id)
			}
			if page.More {
				return page
			}
			page.Held = append(page.Held, consistency.Object{Tablet: id, Name: name, Size: sizes[name]})
		}
	}
	return page
}

// survey is what the workers have said about their objects.
type survey struct {
	Layout
	silent  []catalog.NodeID
	settled map[replica]uint64
	held    map[string]holding
}

type replica struct {
	tablet catalog.TabletID
	node   catalog.NodeID
}

// holding describes an object that some replica holds.
type holding struct {
	tablet catalog.TabletID
	size   int64            // 0 unless a replica names the object
	nodes  []catalog.NodeID // of those that do
}

// survey asks all workers. The objects to judge must have been listed before: the metadata then knows of their tablets.
func (s *Sweeper) survey(ctx context.Context) (*survey, error) {
	layout, err := s.Meta.Layout(ctx)
	if err != nil {
		return nil, err
	}
	v := &survey{Layout: layout, settled: map[replica]uint64{}, held: map[string]holding{}}
	var mu sync.Mutex
	err = s.each(ctx, len(layout.Workers), func(ctx context.Context, i int) error {
		node := layout.Workers[i]
		settled, err := s.ask(ctx, node, func(held []consistency.Object) {
			mu.Lock()
			defer mu.Unlock()
			v.addHeld(node, held)
		})
		mu.Lock()
		defer mu.Unlock()
		if err != nil && ctx.Err() == nil {
			s.Log.Warn("a worker has not listed its objects, so the sweep keeps all that it may need", "worker", uint64(node), "error", err)
			v.silent = append(v.silent, node)
		}
		for tablet, claim := range settled {
			v.settled[replica{tablet, node}] = claim
		}
		return nil
	})
	slices.Sort(v.silent)
	return v, err
}

// ask reads all pages of a worker. For a tablet on several pages it returns the lowest Settled, which holds for them all.
func (s *Sweeper) ask(ctx context.Context, node catalog.NodeID, add func([]consistency.Object)) (map[catalog.TabletID]uint64, error) {
	settled := map[catalog.TabletID]uint64{}
	for request := (consistency.Request{Step: consistency.ListObjects}); ; {
		asking, cancel := context.WithTimeout(ctx, pageTimeout)
		reply, err := s.Workers.Send(asking, node, request)
		cancel()
		page := reply.Objects
		if err != nil || page == nil || page.More && len(page.Held) == 0 {
			return nil, cmp.Or(err, errors.New("the answer has no page"))
		}
		// A replica that has closed since the last page has not told all of its objects.
		if _, open := page.Settled[request.Object.Tablet]; !open {
			delete(settled, request.Object.Tablet)
		}
		for tablet, claim := range page.Settled {
			if earlier, ok := settled[tablet]; !ok || claim < earlier {
				settled[tablet] = claim
			}
		}
		if add(page.Held); !page.More {
			return settled, nil
		}
		request.Object = page.Held[len(page.Held)-1]
	}
}

func (v *survey) addHeld(node catalog.NodeID, objects []consistency.Object) {
	for _, o := range objects {
		h := v.held[o.Name]
		h.tablet = o.Tablet
		if o.Size > 0 {
			h.size, h.nodes = o.Size, append(h.nodes, node)
		}
		v.held[o.Name] = h
	}
}

type verdict int

const (
	needed        verdict = iota // A replica holds the object, or may yet name it.
	unanswered                   // An answer is missing.
	unknownTablet                // This cluster has never had the object's tablet.
	garbage                      // No replica reads the object, and no log can ever name it.
)

func (v *survey) verdict(name string) verdict {
	_, _, tablet, claim, ok := storage.ParseObjectName(name)
	if _, held := v.held[name]; held || !ok {
		return needed
	}
	nodes, exists := v.Tablets[tablet]
	switch {
	case !exists && tablet >= v.NextTablet:
		return unknownTablet
	case !exists && len(v.silent) > 0, exists && len(nodes) == 0:
		return unanswered
	}
	for _, node := range nodes {
		if settled, answered := v.settled[replica{tablet, node}]; !answered {
			return unanswered
		} else if claim > settled {
			return needed
		}
	}
	return garbage
}

// names reports whether a tablet that exists names an object. The replica that has settled the most claims decides, because a
// new one that replays the log names objects that were deleted long ago.
func (v *survey) names(name string) bool {
	h := v.held[name]
	nodes, exists := v.Tablets[h.tablet]
	newest := func(nodes []catalog.NodeID) (claim uint64) {
		for _, node := range nodes {
			claim = max(claim, v.settled[replica{h.tablet, node}])
		}
		return claim
	}
	return exists && h.size > 0 && newest(h.nodes) >= newest(nodes)
}

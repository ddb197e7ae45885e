package manifest

import "fmt"

// A cold run is kept for long and seldom searched, so it may give up its id map, which takes up to 10 bits for each row. A search
// then decodes every frame whose zone has the id.

// WithoutMap returns copies of the members of a run that has no id map.
func WithoutMap(members []*Entry) []*Entry {
	run := members[0].Run().withoutMap()
	copies := make([]*Entry, len(members))
	for i, s := range members {
		copies[i] = s.InRun(run)
		copies[i].Member.firstCell, copies[i].Member.cells = 0, []int{0}
	}
	return copies
}

// WithNewMap returns copies of the members of a run, and the parts of a new id map for them. The caller stores the parts.
func WithNewMap(r IDReader, members []*Entry) (copies []*Entry, parts [][]byte, err error) {
	run := members[0].Run().withoutMap()
	var b RunBuilder
	var ids []int64
	for _, s := range members {
		ids, err = s.ReadIDs(r, ids[:0], 0, s.Meta.Rows)
		if err != nil {
			return nil, nil, err
		}
		if err := b.addMember(s.InRun(run), ids); err != nil {
			return nil, nil, fmt.Errorf("mapping the ids of segment %d: %w", s.ID, err)
		}
	}
	return b.members, b.encodeMap(run), nil
}

func (r *Run) withoutMap() *Run {
	out := *r
	out.MapBytes, out.mapFirsts, out.recent = 0, nil, new(recentSearches)
	return &out
}

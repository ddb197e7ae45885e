package jsonfn

import (
	"slices"

	"skein/internal/base/jsondoc"
	"skein/internal/base/threshold"
)

const (
	maxShapes      = 4
	maxShapeBytes  = 4 << 10
	maxShapeLevels = 8 // of the values that no path enters

	// A document that matches earns one credit, and one that does not costs missCost.
	fullCredit, missCost = 64, 4
)

// Which containers a shape descends into, besides the arrays and objects that a path enters.
const (
	openAll = iota
	openObjects
	openNothing
)

// shapes finds paths without parsing, in documents that have the structure of an earlier one. While too few documents
// match, it tries shallower shapes. If those fail too, it backs off and parses the next documents.
type shapes struct {
	known []*pathShape // those that match often come first
	debt  int
	open  int
	skip  int // documents until the next trial
}

type pathShape struct {
	jsondoc.Shape
	places [][2]jsondoc.Anchor // by path; equal if it is missing
}

// locate writes the place of each path, if a shape matches.
func (s *shapes) locate(document []byte, places []place) bool {
	for i, shape := range s.known {
		if !shape.Match(document) {
			continue
		}
		for k, p := range shape.places {
			places[k] = place{shape.Offset(p[0]), shape.Offset(p[1])}
		}
		s.debt = max(0, s.debt-1)
		if i > 0 {
			s.known[i-1], s.known[i] = shape, s.known[i-1]
		}
		return true
	}
	return false
}

// missed takes a valid document that no shape matches, and may learn its shape.
func (s *shapes) missed(d *Documents, document []byte) {
	if s.skip > 0 {
		s.skip--
		return
	}
	s.debt += missCost
	if s.debt > fullCredit {
		if s.open == openNothing {
			s.skip = threshold.ShapeRestDocuments.Int()
		}
		s.known, s.debt, s.open = nil, 0, (s.open+1)%(openNothing+1)
		return
	}
	if len(document) > maxShapeBytes {
		return
	}
	root, err := d.parser.ParseLevels(document, max(d.levels, maxShapeLevels))
	if err != nil {
		return
	}
	var entered []jsondoc.Value
	ends := make([]jsondoc.Value, len(d.paths))
	for k, p := range d.paths {
		ends[k] = root
		for i := 0; i < len(p.steps) && ends[k].Exists(); i++ {
			if !slices.Contains(entered, ends[k]) {
				entered = append(entered, ends[k])
			}
			ends[k] = follow(ends[k], p.steps[i])
		}
	}
	if len(s.known) < maxShapes {
		s.known = append(s.known, &pathShape{})
	}
	shape := s.known[len(s.known)-1]
	shape.Learn(root, func(v jsondoc.Value, depth int) bool {
		return depth < maxShapeLevels && (s.open == openAll || s.open == openObjects && v.Kind() == jsondoc.Object) || slices.Contains(entered, v)
	})
	shape.places = make([][2]jsondoc.Anchor, len(ends))
	for k, v := range ends {
		if v.Exists() {
			shape.places[k][0], shape.places[k][1] = shape.Anchors(v)
		}
	}
}

package timefn

import (
	"slices"

	"skein/internal/exec/scalar/casts"
)

// Layout is a compiled format of strptime. It is safe for concurrent use.
type Layout struct {
	Text  string
	Zoned bool // it reads an offset or a zone
	nodes []patternNode
}

// NewLayout compiles a format such as %Y%m%d.
func NewLayout(format string) (*Layout, error) {
	nodes, err := compileStrftime(format)
	if err != nil {
		return nil, err
	}
	zoned := slices.ContainsFunc(nodes, func(n patternNode) bool { return n.item == itemOffset || n.item == itemZoneName })
	return &Layout{Text: format, Zoned: zoned, nodes: nodes}, nil
}

// Parse returns what strptime does, in microseconds.
func (l *Layout) Parse(text []byte) (t int64, ok bool) {
	r := strictReader{Scanner: casts.Scanner{Rest: text}, zone: casts.FixedZone(0)}
	if !r.read(l.nodes) {
		return 0, false
	}
	return r.timestamp()
}

package timefn

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar/casts"
)

// Layout is a compiled format of strptime and strftime. It is safe for concurrent use.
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

// Format returns what strftime does for a vector of dates or timestamps. A timestamp with a zone is printed in zone, or else in UTC.
func (l *Layout) Format(v *columnar.Vector, zone string) (*columnar.Vector, error) {
	v, err := v.Flatten()
	if err != nil {
		return nil, err
	}
	constant := func(text string) *columnar.Vector {
		return &columnar.Vector{Type: catalog.Text, Len: v.Len, Const: true, Data: []byte(text), Offsets: []int32{0, int32(len(text))}}
	}
	format, zoneName := constant(l.Text), constant(cmp.Or(zone, "UTC"))
	site := &kernel.CallSite{
		Name: "strftime", Args: []arrow.DataType{v.Type, catalog.Text, catalog.Text}, Result: catalog.Text, Consts: []*columnar.Vector{nil, format, zoneName},
	}
	compiled := func(string) ([]patternNode, error) { return l.nodes, nil }
	run, err := makeFormat(compiled, 0, 1)(site)
	if err != nil {
		return nil, err
	}
	out := &columnar.Vector{Type: catalog.Text, Len: v.Len, Valid: v.Valid}
	return out, run(&kernel.Frame{Args: []*columnar.Vector{v, format, zoneName}, N: v.Len, Out: out, Scratch: new(kernel.Scratch)})
}

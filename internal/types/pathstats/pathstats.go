// Package pathstats describes the values at the paths of a jsonb column, for the planner.
//
// A Sample turns some documents of a tablet into a list of paths. A worker sends that list in the form of Encode, and a
// gateway combines those of a table's tablets with Merge. All figures are estimates.
package pathstats

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"skein/internal/base/wire"
)

// Path describes the values that some keys of nested objects lead to. Shares are of all rows.
type Path struct {
	Keys     []string
	Share    float64 // with a value, which may be JSON's null
	Nulls    float64 // the share with JSON's null
	Distinct uint64  // of the values other than null
	// Min and Max bound the numbers, and the strings that spell one. Min is above Max if there are none.
	Min, Max float64
	Common   []Value // the most common first, without null
}

// Value is a scalar that many rows have.
type Value struct {
	JSON  string
	Share float64
}

// MaxDepth is the most keys of a Path.
const MaxDepth = 8

const (
	maxCommon = 16
	// maxEncodedBytes bounds what a worker reports for one column of a tablet, each time that the tablet changes.
	maxEncodedBytes = 16 << 10
	// maxMergedPaths bounds the paths of a table.
	maxMergedPaths = 1024
)

// Find returns the path with some keys, or nil.
func Find(paths []Path, keys []string) *Path {
	for i := range paths {
		if slices.Equal(paths[i].Keys, keys) {
			return &paths[i]
		}
	}
	return nil
}

// sortPaths puts the frequent paths first, and among those the short ones.
func sortPaths(paths []Path) {
	slices.SortFunc(paths, func(a, b Path) int {
		return cmp.Or(cmp.Compare(b.Share, a.Share), len(a.Keys)-len(b.Keys), slices.Compare(a.Keys, b.Keys))
	})
}

func mostCommon(values []Value) []Value {
	slices.SortFunc(values, func(a, b Value) int { return cmp.Or(cmp.Compare(b.Share, a.Share), cmp.Compare(a.JSON, b.JSON)) })
	return values[:min(len(values), maxCommon)]
}

// Encode returns as many of the paths as fit its bound, from the first on.
func Encode(paths []Path) (encoded []byte) {
	for i := range paths {
		if longer := paths[i].append(encoded); len(longer) <= maxEncodedBytes {
			encoded = longer
		}
	}
	return slices.Clone(encoded)
}

func (p *Path) append(dst []byte) []byte {
	dst = binary.AppendUvarint(appendKeys(dst, p.Keys), p.Distinct)
	dst = appendShare(appendShare(dst, p.Share), p.Nulls)
	dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(p.Min))
	dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(p.Max))
	dst = binary.AppendUvarint(dst, uint64(len(p.Common)))
	for _, v := range p.Common {
		dst = appendShare(wire.AppendString(dst, v.JSON), v.Share)
	}
	return dst
}

func appendKeys(dst []byte, keys []string) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(keys)))
	for _, key := range keys {
		dst = wire.AppendString(dst, key)
	}
	return dst
}

// wholeShare is the encoding of a share of 1.
const wholeShare = 1 << 20

func appendShare(dst []byte, share float64) []byte {
	return binary.AppendUvarint(dst, uint64(math.Round(share*wholeShare)))
}

// Decode reverses Encode.
func Decode(encoded []byte) (paths []Path, _ error) {
	r := wire.NewReader(encoded)
	share := func() float64 { return float64(r.Count(wholeShare)) / wholeShare }
	for r.Len() > 0 && r.Err() == nil {
		p := Path{Keys: make([]string, r.Count(MaxDepth))}
		for i := range p.Keys {
			p.Keys[i] = r.Text()
		}
		p.Distinct, p.Share, p.Nulls = r.Uvarint(), share(), share()
		p.Min, p.Max = math.Float64frombits(r.Uint64()), math.Float64frombits(r.Uint64())
		for range r.Count(maxCommon) {
			p.Common = append(p.Common, Value{JSON: r.Text(), Share: share()})
		}
		paths = append(paths, p)
	}
	if r.Err() != nil {
		return nil, fmt.Errorf("the statistics of JSON paths: %w", r.Err())
	}
	return paths, nil
}

// Part is the paths of some rows of a table.
type Part struct {
	Rows  uint64
	Paths []Path
}

// Merge describes the rows of all parts. It assumes that parts have different values of a path that is nearly unique, and
// the same values of any other.
func Merge(parts []Part) (paths []Path) {
	rows := 0.0
	for _, part := range parts {
		rows += float64(part.Rows)
	}
	positions := map[string]int{}
	for _, part := range parts {
		for _, p := range part.Paths {
			name := string(appendKeys(nil, p.Keys))
			at, known := positions[name]
			if !known {
				at, positions[name] = len(paths), len(paths)
				paths = append(paths, Path{Keys: p.Keys, Min: p.Min, Max: p.Max})
			}
			paths[at].add(&p, float64(part.Rows), max(rows, 1))
		}
	}
	for i := range paths {
		paths[i].Common = mostCommon(paths[i].Common)
	}
	sortPaths(paths)
	return paths[:min(len(paths), maxMergedPaths)]
}

// add adds the same path of some of all rows.
func (p *Path) add(part *Path, rows, all float64) {
	weight := rows / all
	p.Share, p.Nulls = p.Share+part.Share*weight, p.Nulls+part.Nulls*weight
	p.Min, p.Max = min(p.Min, part.Min), max(p.Max, part.Max)
	if nearlyUnique := 2*float64(part.Distinct) >= (part.Share-part.Nulls)*rows; nearlyUnique {
		p.Distinct += part.Distinct
	} else {
		p.Distinct = max(p.Distinct, part.Distinct)
	}
	for _, v := range part.Common {
		if at := slices.IndexFunc(p.Common, func(known Value) bool { return known.JSON == v.JSON }); at >= 0 {
			p.Common[at].Share += v.Share * weight
		} else if len(p.Common) < 4*maxCommon {
			p.Common = append(p.Common, Value{v.JSON, v.Share * weight})
		}
	}
}

package textcol

import (
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/scalar/dateorder"
	"skein/internal/exec/scalar/timefn"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
)

// The user's patterns also apply to the strings within JSON arrays and objects. Those are converted by a cast, which knows no
// patterns, so the strings are rewritten to ISO 8601 first.

// patternedType returns the type of nested strings that all fit a pattern, and otherwise nil.
func (c *Conventions) patternedType(p *Profile) arrow.DataType {
	fits := func(kind int) bool { return p.patterns.all()&(1<<kind) != 0 }
	switch {
	case !c.Nested.Times || !p.classes.only(jsonString|dates|timeOfDay):
		return nil
	case fits(DatePattern):
		return catalog.Date
	case fits(TimestampPattern) && c.Patterns[TimestampPattern].Zoned:
		return catalog.TimestampTZ
	case fits(TimestampPattern):
		return catalog.Timestamp
	}
	return nil
}

// needsPattern reports whether only a pattern has made dates or timestamps of nested strings.
func (p *Profile) needsPattern(dt arrow.DataType) bool {
	return dateorder.IsDated(dt) && p.patterns.all() != 0 && !p.classes.only(dates)
}

// nestedPatterns returns Spelling.NestedPatterns for a type.
func (c *Conventions) nestedPatterns(dt arrow.DataType) (texts [2]string) {
	if !c.Nested.Times || !coltype.IsNested(dt) || !dateorder.HasDates(dt) {
		return texts
	}
	for kind, pattern := range c.Patterns {
		if pattern != nil {
			texts[kind] = pattern.Text
		}
	}
	return texts
}

// dateRewriter rewrites the strings of documents that become dates and timestamps.
type dateRewriter struct {
	patterns Patterns
	root     *datedPart
	parser   jsondoc.Parser

	out, rest []byte // the result so far, and the part of the document that it lacks
}

// datedPart is a part of a type.
type datedPart struct {
	id    arrow.Type
	name  []byte // of a field
	isMap bool
	parts []*datedPart
}

func newDatedPart(f arrow.Field) *datedPart {
	p := &datedPart{id: f.Type.ID(), name: []byte(f.Name), isMap: arrowtype.IsEntries(f.Type)}
	if coltype.IsNested(f.Type) {
		for _, child := range f.Type.(arrow.NestedType).Fields() {
			p.parts = append(p.parts, newDatedPart(child))
		}
	}
	return p
}

// newDateRewriter returns nil if there are no patterns.
func newDateRewriter(dt arrow.DataType, texts [2]string) (r *dateRewriter, err error) {
	if texts == [2]string{} {
		return nil, nil
	}
	r = &dateRewriter{root: newDatedPart(arrow.Field{Type: dt})}
	for kind, text := range texts {
		if text != "" && err == nil {
			r.patterns[kind], err = timefn.NewLayout(text)
		}
	}
	return r, err
}

// appendDocument appends a rewritten document. It leaves an invalid one to the conversion. r may be nil.
func (r *dateRewriter) appendDocument(dst, document []byte) []byte {
	if r == nil {
		return append(dst, document...)
	}
	r.out, r.rest = dst, document
	if v, err := r.parser.Parse(document); err == nil {
		r.rewrite(r.root, v)
	}
	return append(r.out, r.rest...)
}

// rewrite visits the values in the order of the document.
func (r *dateRewriter) rewrite(p *datedPart, v jsondoc.Value) {
	switch kind := v.Kind(); {
	case kind == jsondoc.String && p.id == arrow.DATE32:
		r.rewriteString(v, r.patterns[DatePattern])
	case kind == jsondoc.String && p.id == arrow.TIMESTAMP:
		r.rewriteString(v, r.patterns[TimestampPattern])
	case kind == jsondoc.Array && p.id == arrow.LIST:
		for e := v.First(); e.Exists(); e = e.Next() {
			r.rewrite(p.parts[0], e)
		}
	case kind == jsondoc.Object:
		for key := v.First(); key.Exists(); key = key.NextKey() {
			if member := p.member(key); member != nil {
				r.rewrite(member, key.Next())
			}
		}
	}
}

// member returns the part for the value of a key, or nil.
func (p *datedPart) member(key jsondoc.Value) *datedPart {
	if p.isMap {
		return p.parts[0].parts[1]
	}
	for _, field := range p.parts {
		if p.id == arrow.STRUCT && key.IsString(field.name) {
			return field
		}
	}
	return nil
}

// rewriteString replaces a string that fits a pattern, which may be nil.
func (r *dateRewriter) rewriteString(v jsondoc.Value, pattern *timefn.Layout) {
	text, err := v.Text()
	if pattern == nil || err != nil {
		return
	}
	micros, ok := pattern.Parse(text)
	if !ok {
		return
	}
	_, after := v.Around()
	r.out = append(r.out, r.rest[:len(r.rest)-len(after)-len(v.Raw())]...)
	r.out = append(r.out, '"')
	r.out = time.UnixMicro(micros).UTC().AppendFormat(r.out, isoLayout(pattern))
	r.out = append(r.out, '"')
	r.rest = after
}

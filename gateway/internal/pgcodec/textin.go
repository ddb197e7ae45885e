package pgcodec

import (
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/internal/base/walltime"
	"skein/internal/exec/scalar/arrayfn"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/scalar/dateorder"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql"
)

// parser converts vectors to a type. Their values are text, or have text in place of some parts.
// Unlike a cast, it accepts lists whose inner lists differ in length, because a column can hold them.
type parser struct {
	to    arrow.DataType // public
	style Style
	cast  *exec.Evaluator // of text to the type, or to a struct of texts; compiled by its first use
	parts []*parser
	dates dateorder.Stream
}

func newParser(to arrow.DataType, style Style) *parser {
	p := &parser{to: to, style: style}
	for _, part := range coltype.Parts(to) {
		p.parts = append(p.parts, newParser(part, style))
	}
	return p
}

var textSchema = arrow.NewSchema([]arrow.Field{{Name: "text", Type: catalog.Text, Nullable: true}}, nil)

// castText casts texts to a type, which is the same in each call.
func (p *parser) castText(v *columnar.Vector, to arrow.DataType) (_ *columnar.Vector, err error) {
	if p.cast == nil || to == coltype.TimeTZ { // That cast holds today's offset.
		p.cast, err = exec.Compile(sql.CastIn(p.style.zone().String(), planner.ColumnOf(textSchema, 0), to), textSchema)
		if err != nil {
			return nil, err
		}
	}
	if v, err = p.cast.Eval(&columnar.Batch{Cols: []*columnar.Vector{v}, Len: v.Len}); err != nil {
		return nil, err
	}
	return v.Flatten()
}

// convert is parse as a casts.Conversion.
func (p *parser) convert(v *columnar.Vector, _ []int32) (*columnar.Vector, error) { return p.parse(v) }

// parse returns a vector of the physical type. It is valid until the next call, and may share memory with v.
func (p *parser) parse(v *columnar.Vector) (_ *columnar.Vector, err error) {
	switch {
	case arrow.TypeEqual(v.Type, p.to):
		return v, nil
	case v.Len == 0 || vec.AllNull(v):
		return columnar.NewNull(catalog.PhysicalType(p.to), v.Len).Flatten()
	case v.Type.ID() != arrow.STRING:
	case p.to.ID() == arrow.LIST:
		_, dims := coltype.Leaf(p.to)
		v, err = arrayfn.SplitRagged(v, nil, coltype.ArrayOf(catalog.Text, dims))
	case p.to.ID() == arrow.STRUCT:
		v, err = p.castText(v, coltype.MapParts(p.to, func(int, arrow.DataType) arrow.DataType { return catalog.Text }))
	default:
		return p.parseScalars(v)
	}
	if err != nil {
		return nil, err
	}
	out := *v
	out.Type, out.Children = p.to, make([]*columnar.Vector, len(p.parts))
	for k, part := range p.parts {
		child, err := part.parse(v.Children[k])
		if err != nil {
			return nil, err
		}
		out.Children[k] = vec.Widen(child)
	}
	return &out, nil
}

// monthFirst rewrites texts for the cast to a date.
func (p *parser) monthFirst(v *columnar.Vector) (*columnar.Vector, error) {
	if p.style.Dates == "" || !dateorder.IsDated(p.to) {
		return v, nil
	}
	p.dates.Given = p.style.Dates
	v, err := p.dates.Next(v, p.to)
	if err == nil {
		p.style.Notices.Add(p.dates.Notices("a sent value")...)
	}
	return v, err
}

func (p *parser) parseScalars(v *columnar.Vector) (*columnar.Vector, error) {
	v, err := p.monthFirst(v)
	if err != nil {
		return nil, err
	}
	out, err := p.castText(v, p.to)
	if id := p.to.ID(); err == nil || id != arrow.DATE32 && id != arrow.TIMESTAMP && !coltype.IsTimeOfDay(p.to) {
		return out, err
	}
	if p.style.Now.IsZero() {
		p.style.Now = walltime.Now()
	}
	absolute, _ := columnar.NewBuilder(catalog.Text)
	for row := range v.Len {
		if v.IsNull(row) {
			absolute.AppendNull()
		} else if err := absolute.AppendBytes(p.absolute(v.BytesAt(row))); err != nil {
			return nil, err
		}
	}
	return p.castText(absolute.Vector(), p.to)
}

var relativeDays = map[string]int{"yesterday": -1, "today": 0, "tomorrow": 1}

// absolute resolves a relative time such as 'now' or 'tomorrow 09:00'. A literal may have such a text, but a cast
// refuses it.
func (p *parser) absolute(text []byte) []byte {
	now := p.style.Now.In(p.style.zone())
	word, clock, _ := strings.Cut(strings.ToLower(strings.TrimSpace(string(text))), " ")
	if word == "now" && clock == "" {
		_, ahead := now.Zone()
		return casts.AppendOffset(now.AppendFormat(nil, "2006-01-02 15:04:05.000000"), int64(ahead))
	}
	if days, ok := relativeDays[word]; ok && !coltype.IsTimeOfDay(p.to) {
		year, month, day := now.Date()
		return []byte(time.Date(year, month, day+days, 0, 0, 0, 0, time.UTC).Format("2006-01-02 ") + clock)
	}
	return text
}

package reader

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/scalar/timefn"
	"skein/internal/files/source"
	"skein/internal/files/textcol"
	"skein/sqlstate"
)

// Workers are other processes that can read the same files.
type Workers interface {
	// Count returns their number, which must not change.
	Count() int
	// Survey calls this package's Survey on one of them. Consecutive turns go to different ones. schema may be nil.
	Survey(ctx context.Context, turn int, f source.File, schema *arrow.Schema, task []byte) ([]byte, error)
}

// question is a pass over one span, as a worker gets it.
type question struct {
	Layout     Layout
	Span       span
	Strict     bool
	Kind       string
	Parameters json.RawMessage // a survey of that kind
	// The encoding of a layout omits these conventions, which only inference needs.
	Patterns [len(textcol.Patterns{})]string
	Structs  bool
	Times    bool
	Nested   textcol.Nested `json:",omitzero"` // Release 0.6 refuses it.
}

// answer is the result of a question.
type answer struct {
	extent
	Found survey
	err   error
}

// ask has the next worker survey a span.
func (p *pass) ask(ctx context.Context, like survey, s span) (a answer) {
	defer recovered(&a.err)
	q := question{Layout: *p.layout, Span: s, Strict: p.strict, Kind: like.kind()}
	q.Structs, q.Times, q.Nested = p.layout.Conventions.Structs, p.layout.Conventions.Times, p.layout.Conventions.Nested
	for i, pattern := range p.layout.Conventions.Patterns {
		if pattern != nil {
			q.Patterns[i] = pattern.Text
		}
	}
	var body []byte
	q.Parameters, a.err = json.Marshal(like)
	if a.err == nil {
		body, a.err = json.Marshal(q)
	}
	if a.err == nil {
		body, a.err = p.division.workers.Survey(ctx, int(p.division.turn.Add(1)), p.file, p.schema, body)
	}
	a.Found = like.empty(p)
	if a.err == nil {
		a.err = decodeMessage(body, &a)
	}
	return a
}

// Survey does the task that Inspect or SkipBadRows has passed to Workers, with up to so many goroutines.
func Survey(ctx context.Context, f source.File, schema *arrow.Schema, task []byte, parallelism int) (_ []byte, err error) {
	defer recovered(&err)
	var q question
	if err := decodeMessage(task, &q); err != nil {
		return nil, err
	}
	kinds := []survey{new(boundarySurvey), new(csvSurvey), new(jsonSurvey), new(widthSurvey), new(textComparison), new(badRows)}
	at := slices.IndexFunc(kinds, func(s survey) bool { return s.kind() == q.Kind })
	if at < 0 || !q.Layout.scannable() {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the survey %q is unknown, or its layout is incomplete", q.Kind)
	}
	err = decodeMessage(q.Parameters, kinds[at])
	q.Layout.Conventions.Structs, q.Layout.Conventions.Times, q.Layout.Conventions.Nested = q.Structs, q.Times, q.Nested
	for i, text := range q.Patterns {
		if text != "" && err == nil {
			q.Layout.Conventions.Patterns[i], err = timefn.NewLayout(text)
		}
	}
	if err != nil {
		return nil, err
	}
	p := &pass{file: f, layout: &q.Layout, schema: schema, strict: q.Strict, parallelism: parallelism}
	found, read, err := p.surveyHere(ctx, kinds[at], &q.Span)
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer{extent: read, Found: found})
}

func decodeMessage(body []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return sqlstate.New(sqlstate.ProtocolViolation, "a message about the survey of a file is malformed: %w", err)
	}
	return nil
}

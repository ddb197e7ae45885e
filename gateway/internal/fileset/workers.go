package fileset

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/flightproto"
	"skein/internal/files/source"
	"skein/internal/files/store"
)

// Surveyors are the workers that inspect ranges of text files.
type Surveyors interface {
	Count() int
	Survey(ctx context.Context, slot int, request flightproto.SurveyRequest) ([]byte, error)
}

// workers implements reader.Workers for the files of one request.
type workers struct {
	resolver *Resolver
	count    int
	entries  map[string]store.Entry // by URL
}

func (r *Resolver) workerCount() int {
	if r.Surveyors == nil {
		return 0
	}
	return r.Surveyors.Count()
}

func (w workers) Count() int { return w.count }

func (w workers) Survey(ctx context.Context, turn int, f source.File, schema *arrow.Schema, task []byte) ([]byte, error) {
	e := w.entries[f.Name()]
	version, err := w.resolver.store.SharedVersion(ctx, e)
	if err != nil {
		return nil, err
	}
	request := flightproto.SurveyRequest{URL: []byte(e.URL), Size: e.Size, Version: []byte(version), Task: task}
	if schema != nil {
		message, err := flightproto.EncodeSchema(schema)
		if err != nil {
			return nil, err
		}
		request.Schema, err = flightproto.Encode(message, flightproto.MaxMessageBytes)
		if err != nil {
			return nil, err
		}
	}
	return w.resolver.Surveyors.Survey(ctx, turn, request)
}

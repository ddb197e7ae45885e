package writer

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/scalar/timefn"
	"skein/internal/types/coltype"
)

// timeFormatter turns dates and timestamps into text with the formats of the options, and passes the rows to a text writer.
type timeFormatter struct {
	Writer
	dates, timestamps *timefn.Layout // nil keeps the usual text
	zone              string
	nested            bool // it also formats the parts of lists and structs
}

// withTimeFormats returns w, or a timeFormatter over it if the options have a format.
func withTimeFormats(w Writer, o Options) (_ Writer, err error) {
	if o.DateFormat == "" && o.TimestampFormat == "" {
		return w, nil
	}
	f := &timeFormatter{Writer: w, zone: o.Zone, nested: o.Format == JSON}
	if o.DateFormat != "" {
		f.dates, err = timefn.NewLayout(o.DateFormat)
	}
	if o.TimestampFormat != "" && err == nil {
		f.timestamps, err = timefn.NewLayout(o.TimestampFormat)
	}
	return f, err
}

func (f *timeFormatter) Write(b *columnar.Batch) error {
	cols, err := f.formatAll(dense(b))
	if err != nil {
		return err
	}
	return f.Writer.Write(&columnar.Batch{Len: b.Rows(), Cols: cols})
}

func (f *timeFormatter) formatAll(vectors []*columnar.Vector) (_ []*columnar.Vector, err error) {
	out := make([]*columnar.Vector, len(vectors))
	for i, v := range vectors {
		out[i], err = f.format(v)
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (f *timeFormatter) format(v *columnar.Vector) (*columnar.Vector, error) {
	switch {
	case v.Type.ID() == arrow.DATE32 && f.dates != nil:
		return f.dates.Format(v, f.zone)
	case v.Type.ID() == arrow.TIMESTAMP && f.timestamps != nil:
		return f.timestamps.Format(v, f.zone)
	case !f.nested || !coltype.IsNested(v.Type):
		return v, nil
	}
	flat, err := v.Flatten()
	if err != nil {
		return nil, err
	}
	out := *flat
	out.Children, err = f.formatAll(flat.Children)
	if err != nil {
		return nil, err
	}
	out.Type = coltype.MapParts(v.Type, func(i int, _ arrow.DataType) arrow.DataType { return out.Children[i].Type })
	return &out, nil
}

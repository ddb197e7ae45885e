package arrowconv

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/assign"
	"skein/internal/exec/scalar/dateorder"
	"skein/sql"
	"skein/sql/bind"
)

// dateExamplesKey is the key of a field's metadata that has some values from anywhere in its column, one per line.
const dateExamplesKey = "skein.date_examples"

// dateStream returns what rewrites the texts of an ingested field for a cast to dates, or nil if the cast reads them itself.
func dateStream(f arrow.Field, session sql.Session) *dateorder.Stream {
	order := bind.SentDates(session)
	if order == "" {
		return nil
	}
	stream := &dateorder.Stream{Given: dateorder.Order(order), IsWhole: true}
	examples, _ := f.Metadata.GetValue(dateExamplesKey)
	for text := range strings.Lines(examples) {
		stream.Expect(text)
	}
	return stream
}

// LookAhead takes note of the dates in a batch that is converted later. It reports whether a later batch may still
// change their order of day and month.
func (c *Converter) LookAhead(rec arrow.RecordBatch) (isUndecided bool) {
	for _, cc := range c.columns {
		if cc.dates == nil {
			continue
		}
		v, err := assign.Import(rec.Column(cc.source), c.physical.Field(cc.source).Type)
		if err != nil { // Convert reports it.
			return false
		}
		isUndecided = cc.dates.LookAhead(v, cc.column.Type) || isUndecided
	}
	return isUndecided
}

// Notices returns what has been guessed about the dates of the batches so far.
func (c *Converter) Notices() (notices []string) {
	for _, cc := range c.columns {
		if cc.dates != nil {
			notices = append(notices, cc.dates.Notices(c.what(cc.column.Name))...)
		}
	}
	return notices
}

// WithMonthFirst returns the arguments with their texts rewritten for the casts to the parameters that are dates, and
// the notices of what it has guessed. given is the result of bind.SentDates. The receiver is unchanged.
func (args *Arguments) WithMonthFirst(types []arrow.DataType, given dateorder.Order) (_ *Arguments, notices []string, err error) {
	var all dateorder.Evidence
	evidence := make([]dateorder.Evidence, len(types))
	for i, to := range types {
		for _, v := range args.Columns[i].chunks {
			evidence[i] |= dateorder.Survey(v, to)
		}
		all |= evidence[i]
	}
	for i, to := range types {
		a, found := args.Columns[i], evidence[i]
		if found == 0 {
			continue
		}
		order := given
		if given == dateorder.Auto {
			order = found.Alone()
			if all.Alone() == dateorder.MDY { // As in BETWEEN '02.01.2024' AND '12.31.2024'.
				order = dateorder.MDY
			}
			notices = append(notices, found.Notices(fmt.Sprintf("parameter $%d", a.ordinal), order)...)
		}
		a.chunks = make([]*columnar.Vector, len(a.chunks))
		for k, v := range args.Columns[i].chunks {
			a.chunks[k], err = order.Rewrite(v, to, nil)
			if err != nil {
				return nil, nil, a.named(err)
			}
		}
		args = new(*args)
		args.Columns = slices.Clone(args.Columns)
		args.Columns[i] = a
	}
	return args, notices, nil
}

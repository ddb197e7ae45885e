package arrowconv

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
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

// WithMonthFirst returns the arguments with their texts rewritten for the casts to the parameters that are dates, and
// the notices of what it has guessed. given is the result of bind.SentDates. The receiver is unchanged.
func (args *Arguments) WithMonthFirst(types []arrow.DataType, given dateorder.Order) (_ *Arguments, notices []string, err error) {
	for i, to := range types {
		a := args.Columns[i]
		var found dateorder.Evidence
		for _, v := range a.chunks {
			found |= dateorder.Survey(v, to)
		}
		if found == 0 {
			continue
		}
		order := given
		if given == dateorder.Auto {
			order = found.Alone()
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

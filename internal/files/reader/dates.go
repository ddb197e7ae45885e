package reader

import (
	"cmp"
	"context"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/scalar/dateorder"
	"skein/internal/files/source"
	"skein/internal/files/textcol"
	"skein/sqlstate"
)

// withCastDetails adds what a later cast of a column must know.
func (u *union) withCastDetails(d ColumnDetails, c *column) ColumnDetails {
	if c.Type.ID() == arrow.STRING {
		d.DateOrder, d.Doubts = u.conventions.DateOrder.String(), c.Doubts(u.Syntax)
	} else if dateorder.IsDated(c.Type) {
		d.DateOrder = c.Spelling.Order.String()
	}
	return d
}

// openDates returns OpenDates for text files. With IgnoreErrors only the user may choose, because the order decides which
// rows are skipped.
func (o *Options) openDates() dateorder.Order {
	if o.IgnoreErrors && o.OpenDates == dateorder.Auto {
		return ""
	}
	return o.OpenDates
}

// surveyStoredDates finds the order of day and month in the text that Parquet, Arrow and Avro files store for a column
// of dates. All files of the dataset get the same order.
func (in *inspection) surveyStoredDates(ctx context.Context, files []source.File, d *Dataset) error {
	for i, f := range d.Schema.Fields() {
		if !dateorder.HasDates(f.Type) {
			continue
		}
		var found dateorder.Evidence
		var texts []*Source
		for k, l := range d.Layouts {
			from := &l.Columns[i]
			if !from.storesText {
				continue
			}
			texts = append(texts, from)
			if in.conventions.DateOrder != 0 {
				continue
			}
			own, err := storedEvidence(ctx, files[k], l, from.Field, f.Type)
			if err != nil {
				return inFile(files[k], err)
			}
			found |= own
		}
		order, err := in.storedOrder(f.Name, found, d)
		if err != nil {
			return err
		}
		for _, from := range texts {
			from.Spelling.Order = order
		}
	}
	return nil
}

// storedOrder returns the order for stored text with some evidence, or 0 for that of the cast. It adds its notices to d.
func (in *inspection) storedOrder(column string, found dateorder.Evidence, d *Dataset) (textcol.Order, error) {
	if found == 0 {
		return in.conventions.DateOrder, nil
	}
	order, advice := found.Order(), textcol.OrderHint(in.Syntax)
	switch {
	case in.OpenDates != "" && in.OpenDates != dateorder.Auto:
		return textcol.OrderOf(in.OpenDates), nil
	case order == dateorder.Unclear && (in.SkipBad || in.IgnoreErrors):
		order = dateorder.MDY // The caller rejects the other rows.
	case order == dateorder.Unclear:
		return 0, sqlstate.New(sqlstate.DatetimeOverflow, "column %q has dates that show no single order of day and month", column).WithHint("%s.", advice)
	case order == dateorder.Auto && found.HasDots() && in.OpenDates == dateorder.Auto: // Its other dates may have slashes.
	case order == dateorder.Auto && found.HasDots() && found.RulesOutMonthFirst():
		order = dateorder.DMY
	case order == dateorder.Auto:
		order = dateorder.MDY
	}
	d.Notices = append(d.Notices, found.NoticesWith(fmt.Sprintf("column %q", column), order, advice)...)
	return cmp.Or(textcol.OrderOf(order), textcol.ByMarks), nil
}

// storedEvidence reads one field of a typed file.
func storedEvidence(ctx context.Context, f source.File, l *Layout, field int, to arrow.DataType) (found dateorder.Evidence, err error) {
	defer recovered(&err)
	defer hold(f)()
	file, err := openTypedFile(ctx, f, l)
	if err != nil {
		return 0, err
	}
	rows, err := file.Read(ctx, upTo(len(file.RowGroups())), []int{field}, 1)
	if err != nil {
		return 0, err
	}
	defer rows.Close()
	for ctx.Err() == nil {
		batch, err := rows.Next()
		if batch == nil || err != nil {
			return found, err
		}
		found |= dateorder.Survey(batch.Cols[0], to)
	}
	return 0, ctx.Err()
}

// withMonthFirst returns a conversion of stored values that first applies the column's order of day and month.
func (s *Source) withMonthFirst(convert casts.Conversion, to arrow.DataType) casts.Conversion {
	if s.Spelling.Order == 0 {
		return convert
	}
	order := cmp.Or(dateorder.Order(s.Spelling.Order.String()), dateorder.Auto)
	return func(v *columnar.Vector, sel []int32) (*columnar.Vector, error) {
		v, err := order.Rewrite(v, to, sel)
		if err != nil {
			return nil, err
		}
		return convert(v, sel)
	}
}

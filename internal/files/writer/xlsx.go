package writer

import (
	"bytes"
	"io"
	"math"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/files/xlsx"
)

// xlsxWriter writes a workbook. A value that no typed cell holds exactly becomes the text that
// CSV has for it.
type xlsxWriter struct {
	*xlsx.Writer
	text []byte
}

func newXLSX(out io.Writer, schema *arrow.Schema, o Options) (Writer, error) {
	columns := make([]xlsx.Column, schema.NumFields())
	for i, f := range schema.Fields() {
		columns[i].Name = f.Name
		columns[i].Format, columns[i].Width = cellFormat(catalog.PhysicalType(f.Type))
	}
	w, err := xlsx.NewWriter(out, columns, !o.NoHeader)
	return &xlsxWriter{Writer: w}, err
}

// cellFormat returns the number format of a type, and a width at which its values show.
func cellFormat(dt arrow.DataType) (format string, width int) {
	const mostPlaces = 30 // that Excel shows
	switch scalar.KindOf(dt) {
	case scalar.Bool, scalar.Real, scalar.Double:
		return xlsx.General, 11
	case scalar.Int2, scalar.Int4:
		return "0", 11
	case scalar.Int8:
		return "0", xlsx.Digits + 1 // General would show 1.23457E+11
	case scalar.Decimal:
		precision, scale, _ := kernel.DecimalParts(dt)
		return strings.TrimSuffix("0."+strings.Repeat("0", min(scale, mostPlaces)), "."), min(precision, xlsx.Digits+scale) + 3
	case scalar.Date:
		return xlsx.DateFormat, 10
	case scalar.Time:
		return xlsx.TimeFormat, 8
	case scalar.Timestamp:
		return xlsx.MomentFormat, 19
	case scalar.TimestampTZ:
		return xlsx.UTCFormat, 23
	case scalar.Interval:
		return xlsx.DurationFormat, 14
	}
	return xlsx.General, 20
}

func (w *xlsxWriter) Write(b *columnar.Batch) error {
	cols := dense(b)
	printers, typed := make([]Printer, len(cols)), make([]func(row int) bool, len(cols))
	for i, v := range cols {
		var err error
		printers[i], err = NewPrinter(v)
		if err != nil {
			return err
		}
		typed[i] = w.typedCell(i, v, printers[i])
	}
	for row := range b.Rows() {
		for i, v := range cols {
			if v.IsNull(row) || typed[i](row) {
				continue
			}
			w.text = printers[i](w.text[:0], row)
			if err := w.Text(i, w.text); err != nil {
				return err
			}
		}
		if err := w.EndRow(); err != nil {
			return err
		}
	}
	return nil
}

// typedCell returns the function that sets a row's cell, or reports that it must be text.
func (w *xlsxWriter) typedCell(column int, v *columnar.Vector, print Printer) func(row int) bool {
	number := func(fits func(row int) bool) func(int) bool {
		return func(row int) bool {
			w.text = print(w.text[:0], row)
			ok := fits(row)
			if ok {
				w.Number(column, w.text)
			}
			return ok
		}
	}
	switch scalar.KindOf(v.Type) {
	case scalar.Bool:
		return func(row int) bool { w.Boolean(column, kernel.At[byte](v, row) != 0); return true }
	case scalar.Int2, scalar.Int4, scalar.Int8, scalar.Decimal:
		return number(func(int) bool { return significantDigits(w.text) <= xlsx.Digits })
	case scalar.Real:
		return number(func(int) bool { return isFinite(w.text) })
	case scalar.Double:
		const smallestNormal = 0x1p-1022 // Excel has no smaller number
		return number(func(row int) bool {
			x := math.Abs(kernel.At[float64](v, row))
			return x == 0 || x >= smallestNormal && x <= math.MaxFloat64
		})
	case scalar.Date:
		return func(row int) bool { return w.Moment(column, int64(kernel.At[int32](v, row)), 0) }
	case scalar.Time:
		return func(row int) bool {
			micros := kernel.At[int64](v, row)
			return micros < calendar.MicrosPerDay && w.Duration(column, micros)
		}
	case scalar.Timestamp, scalar.TimestampTZ:
		perSecond := calendar.UnitsPerSecond(v.Type)
		return func(row int) bool {
			t := kernel.At[int64](v, row)
			days, units := calendar.SplitDay(t, perSecond*calendar.SecondsPerDay)
			nanos := units * (1e9 / perSecond)
			return !calendar.IsInfinite(t, perSecond) && nanos%1000 == 0 && w.Moment(column, days, nanos/1000)
		}
	case scalar.Interval:
		return func(row int) bool {
			span := kernel.At[arrow.MonthDayNanoInterval](v, row)
			return span.Months == 0 && span.Days == 0 && span.Nanoseconds%1000 == 0 && w.Duration(column, span.Nanoseconds/1000)
		}
	}
	return func(int) bool { return false }
}

// significantDigits counts the digits of an integer or a decimal, without the zeros that end a fraction.
func significantDigits(number []byte) int {
	if bytes.IndexByte(number, '.') >= 0 {
		number = bytes.TrimRight(number, "0")
	}
	number = bytes.TrimLeft(number, "-0.")
	return len(number) - bytes.Count(number, []byte("."))
}

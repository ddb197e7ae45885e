package xlsxtable

import (
	"bytes"
	"context"
	"slices"

	"skein/internal/files/xlsx"
)

// Bounds of an outline.
const (
	sampleRows  = 200
	sampleCells = 1 << 18
	sampleBytes = 8 << 20
)

// outline is what one pass shows of an area of a sheet. It has only cells that are not blank,
// and only rows with such cells.
type outline struct {
	sheet  xlsx.Sheet
	area   xlsx.Range
	sample []xlsx.Row // the first rows
	// lastRows has the last row of each column. lastStored counts rows without values too.
	lastRows            []int
	lastRow, lastStored int
	merges, hidden      []xlsx.Range
	// formulas counts those of the whole sheet, and results those with a value other than 0.
	formulas, results int
	// These say that the table may have a footer, or a row with a label such as Total sales or All.
	endsInTotals, endsInRemark, hasLongLabel bool
}

func readOutline(ctx context.Context, book *xlsx.Book, s xlsx.Sheet, area xlsx.Range) (*outline, error) {
	o := &outline{sheet: s, area: area, lastRows: make([]int, xlsx.MaxColumns+1)}
	var cells []xlsx.Cell
	sampledCells, sampledBytes := 0, 0
	sheet, err := scan(ctx, book, s, func(row *xlsx.Row) bool {
		for _, c := range row.Cells {
			if c.Formula {
				o.formulas++
				if c.Kind != xlsx.Uncalculated && !c.Zero {
					o.results++
				}
			}
		}
		if area.HasRow(row.Number) {
			o.lastStored = row.Number
		}
		if cells = o.valuesOf(row, cells[:0]); len(cells) == 0 {
			return true
		}
		for _, c := range cells {
			o.lastRows[c.Column] = row.Number
		}
		labelled := hasTotalsWord(cells[0].Text)
		o.lastRow, o.endsInTotals, o.endsInRemark = row.Number, labelled || sums(cells), isRemark(cells)
		o.hasLongLabel = o.hasLongLabel || labelled && len(o.sample) > 0 && !isTotalsLabel(cells[0].Text)
		if len(o.sample) < sampleRows && sampledCells < sampleCells && sampledBytes < sampleBytes {
			kept := slices.Clone(cells)
			for i, c := range kept {
				kept[i].Text, sampledBytes = bytes.Clone(c.Text), sampledBytes+len(c.Text)
			}
			o.sample, sampledCells = append(o.sample, xlsx.Row{Number: row.Number, Cells: kept}), sampledCells+len(kept)
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	o.merges, o.hidden = sheet.Merges, sheet.HiddenColumns
	return o, nil
}

// valuesOf appends the cells of a row that are in the area and not blank.
func (o *outline) valuesOf(row *xlsx.Row, cells []xlsx.Cell) []xlsx.Cell {
	if o.area.HasRow(row.Number) {
		for _, c := range row.Cells {
			if o.area.HasColumn(c.Column) && !isBlank(c) {
				cells = append(cells, c)
			}
		}
	}
	return cells
}

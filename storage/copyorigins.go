package storage

import (
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/schema/roworigin"
)

// addOrigins gives each row that has no stored origin its place in the source as its origin. ids are the rows' ids there.
// See package roworigin.
func (in *copyInput) addOrigins(source catalog.TabletID, ids []int64) error {
	tablets, rows := slices.Repeat([]int64{int64(source)}, len(ids)), slices.Clone(ids)
	at := in.table.ColumnByID(roworigin.TabletID)
	if at < 0 {
		at, in.table = len(in.columns), roworigin.With(in.table)
	} else {
		for i, origins := range [][]int64{tablets, rows} {
			if err := overlay(origins, in.columns[at+i]); err != nil {
				return err
			}
		}
	}
	in.columns = append(in.columns[:at], bigints(tablets), bigints(rows))
	return nil
}

// overlay copies the values of a column of bigints that are not NULL.
func overlay(into []int64, column *columnar.Vector) error {
	flat, err := column.Flatten()
	if err != nil {
		return err
	}
	values := columnar.Values[int64](flat)
	for row := range into {
		if !flat.IsNull(row) {
			into[row] = values[row]
		}
	}
	return nil
}

func bigints(values []int64) *columnar.Vector {
	return &columnar.Vector{Type: catalog.BigInt, Len: len(values), Data: columnar.Bytes(values)}
}

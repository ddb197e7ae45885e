package sorting

import (
	"context"

	"skein/internal/exec/mem"
)

// OrderByWords sorts ascending row numbers by words, which has a value for each row. Ties keep
// their order.
func OrderByWords(ctx context.Context, rows []int32, words []uint64, acct *mem.Account) error {
	return orderRows(ctx, rows, func(row int32) uint64 { return words[row] }, nil, acct)
}

// OrderByKeys is OrderByWords for encoded keys.
func OrderByKeys(ctx context.Context, rows []int32, keys *Keys, acct *mem.Account) error {
	return orderRows(ctx, rows, func(row int32) uint64 { return keys.word(int(row), 0) }, keys, acct)
}

func orderRows(ctx context.Context, rows []int32, word func(row int32) uint64, keys *Keys, acct *mem.Account) error {
	n := len(rows)
	entries, err := mem.Grow[sortEntry](acct, nil, 2*n)
	if err != nil {
		return err
	}
	defer mem.Free(acct, entries)
	for _, row := range rows {
		entries = append(entries, sortEntry{word: word(row), row: row})
	}
	if err := sortEntries(ctx, entries, entries[n:2*n], keys); err != nil {
		return err
	}
	for i, e := range entries {
		rows[i] = e.row
	}
	return nil
}

package pushdown

import (
	"context"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/internal/base/ngram"
	"skein/internal/exec/indexkey"
	"skein/planner"
)

// textKey is a column or an expression that has a filter of n-grams. The filter has all rows, even in a partial index.
type textKey struct {
	id    uint64 // the storage.ComputedKey.ID
	index string
	text  planner.Expr  // over the table's columns, and withoutCase
	key   *indexkey.Key // computes text
}

// textKeys returns the parts of a table's indexes that have a trigram class.
func textKeys(ctx context.Context, t *catalog.Table) (keys []textKey, _ error) {
	for _, x := range t.Indexes {
		for part, options := range x.Options.Keys {
			if !options.Trigrams() {
				continue
			}
			whole, err := indexkey.Of(ctx, t, x)
			if err != nil {
				return nil, err
			}
			for _, variant := range whole.WithVariants() {
				text := variant.Declared.Parts[part]
				isNew := variant == whole || !planner.EqualExpr(text, whole.Declared.Parts[part])
				if text = withoutCase(text); isNew && isText(text) {
					keys = append(keys, newTextKey(*variant, text))
				}
			}
		}
	}
	return keys, nil
}

func newTextKey(key indexkey.Key, text planner.Expr) textKey {
	out := textKey{index: key.Index.Name, text: text}
	if c, ok := text.(*planner.Column); ok { // Its filters outlast this build of the program.
		out.key = indexkey.OfColumns(key.Table, []int{c.Index})
		out.id = xxhash.Sum64(fmt.Appendln(nil, ngram.Format, key.Table.ColumnID(c.Index)))
		return out
	}
	key.Parts = []planner.Expr{planner.OrNull(text)}
	out.key, out.id = &key, xxhash.Sum64(fmt.Appendln(nil, ngram.Format, keyID(&key)))
	return out
}

func isText(e planner.Expr) bool { return arrow.TypeEqual(e.Type(), catalog.Text) }

// withoutCase removes the outer calls that change only the case of a text, because n-grams have none.
func withoutCase(e planner.Expr) planner.Expr {
	if call, ok := e.(*planner.Call); ok && (call.Func == "lower" || call.Func == "upper") && isText(call.Args[0]) {
		return withoutCase(call.Args[0])
	}
	return e
}

package duckbind

import (
	"skein/catalog"
	"skein/planner"
)

// CSVFloat returns the text of a float in a CSV file. A whole number ends in .0, so that readers infer a float again.
// Unlike a cast, it keeps the spellings NaN and Infinity. x is evaluated several times.
func (b *Binder) CSVFloat(x planner.Expr) (planner.Expr, error) {
	return b.lower(func() planner.Expr {
		wide := b.cast(x, catalog.Double)
		firstWithExponent := double(1e15)
		whole := planner.When{
			Cond: planner.And(b.compare("=", wide, b.call("trunc", wide)), b.compare("<", b.call("abs", wide), firstWithExponent)),
			Then: b.call("||", b.cast(wide, catalog.Text), quoted(".0")),
		}
		return &planner.Case{Whens: []planner.When{whole}, Else: b.cast(x, catalog.Text), DataType: catalog.Text}
	})
}

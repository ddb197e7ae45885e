package typecheck

import "skein/planner"

// Apart runs bind, and then forgets what it has recorded for expressions, such as their locations and traits. Those
// records would otherwise keep every value of a long list in memory. Of the earlier records, bind sees only those of known.
func (c *Checker) Apart(bind func() error, known ...planner.Expr) error {
	defer c.report.LocateApart(known...)()
	defer setAside(&c.Traits, known)()
	defer setAside(&c.reals, known)()
	defer setAside(&c.Decimals.digits, known)()
	defer setAside(&c.DuckDB.exponents, known)()
	defer setAside(&c.DuckDB.floats, known)()
	defer setAside(&c.Constructors.rows, known)()
	defer setAside(&c.Constructors.nested, known)()
	return bind()
}

// setAside replaces a table by one with only the known expressions, until restore is called.
func setAside[M ~map[planner.Expr]V, V any](table *M, known []planner.Expr) (restore func()) {
	outer := *table
	*table = M{}
	for _, e := range known {
		if record, ok := outer[e]; ok {
			(*table)[e] = record
		}
	}
	return func() { *table = outer }
}

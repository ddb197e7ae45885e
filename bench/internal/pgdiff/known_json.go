package pgdiff

func init() {
	known = append(known, rule{
		why:  "the values of a DECIMAL column share one scale, which JSON shows",
		form: `^aggregate jsonb?_(object_)?agg\(`, expr: `::decimal`, skein: `^\[.*\.\d*0\b`, pg: `^\[`,
	})
}

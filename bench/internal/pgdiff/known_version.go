package pgdiff

// Skein follows PostgreSQL 17. These rules explain the results of older servers.
func init() {
	known = append(known,
		rule{why: "before version 16, numbers have no base prefix and no underscores", before: 16,
			form: `^input `, expr: `'(0[xob]\w+|1_000)'`, skein: `^\["\d`, pg: `ERROR 22P02`},
		rule{why: "before version 17, make_interval overflows without an error", before: 17,
			form: `^make_interval`, skein: `ERROR 22008`, pg: `^\[`},
		rule{why: "before version 16, width_bucket rounds at the edge of a wide range", before: 16,
			form: `^width_bucket`, expr: `\d{18}|1e(15|-?30\d)`, skein: `^\["`},
	)
}

package pgdiff

func init() {
	const statistics = `^aggregate (var_|stddev_|corr|covar_|regr_)`
	known = append(known,
		rule{why: "statistics overflow only if the differences of finite values do",
			form: statistics, expr: `1e308`, skein: `^\[`, pg: `22003`},
		rule{why: "PostgreSQL's regression loses digits when large terms cancel",
			form: `^aggregate (corr|covar_|regr_(avg|intercept|r2|slope|sxy))`, expr: `\d{7}|1e15|1e-7|3276[78]`, skein: `^\["-?\d`, pg: `^\["-?\d`},
		rule{why: "PostgreSQL's regression leaves a rounding error where the result is 0",
			form: statistics, skein: `^\["0"`, pg: `e-[1-3]\d"`},
		rule{why: "array_agg accepts NULL, empty and ragged arrays",
			form: `^aggregate array_agg`, skein: `^\[`, pg: `cannot accumulate`},
		rule{why: "a sum of floats that overflows is infinite", form: `^aggregate (sum|avg)`, expr: `1e308|e38`, skein: `^\[`, pg: `22003`},
	)
}

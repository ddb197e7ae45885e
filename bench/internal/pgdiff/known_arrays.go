package pgdiff

func init() {
	known = append(known,
		rule{why: "the dimensions of an array are part of its type", form: `^array_fill`, skein: `0A000 .*computed number of dimensions`},
		rule{why: "the lower bound of an array is 1", form: `^array_fill`, skein: `0A000 .*lower bound other than 1`},
	)
}

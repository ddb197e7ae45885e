package logical

// CallColumns are the input columns that a call reads, with repetitions.
func CallColumns(c *AggCall) []int {
	var out []int
	if c.Arg >= 0 {
		out = append(out, c.Arg)
	}
	out = append(out, c.Args...)
	for _, k := range c.OrderBy {
		out = append(out, k.Column)
	}
	return out
}

// RemapCall is the call over moved columns.
func RemapCall(c AggCall, mapping []int) AggCall {
	if c.Arg >= 0 {
		c.Arg = mapping[c.Arg]
	}
	c.Args = RemapColumns(c.Args, mapping)
	c.OrderBy = RemapKeys(c.OrderBy, mapping)
	return c
}

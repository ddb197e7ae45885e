//go:build linux

package soak

import "fmt"

// fillMemtables brings the Raft logs' memtables on every worker to their full size.
//
// Pebble allocates them outside the Go heap. It starts with small ones, and doubles their size only when a burst of
// writes fills one. Under the paced load, such bursts are rare. So the memory would rise in steps for hours, up to its
// bound of 64 MiB or so, and the check of the levels could not tell that from a leak.
func fillMemtables(c *cluster) {
	// Each of the four log stores gets two tablets and 48 MiB. Half of that fills all sizes of memtable, and the last twice.
	// A statement writes 4 MiB, because Pebble keeps a much larger batch out of the memtable.
	const tablets, statements, rowsEach = 8, 48, 1 << 17
	c.exec(fmt.Sprintf("CREATE TABLE filler (id int PRIMARY KEY, a float8, b float8, c float8, d float8) PARTITION BY HASH (id) WITH (tablets = %d)", tablets))
	for i := range statements {
		c.exec(fmt.Sprintf("INSERT INTO filler SELECT i, random(), random(), random(), random() FROM generate_series(%d, %d) g (i)", i*rowsEach, (i+1)*rowsEach-1))
	}
	c.exec("DROP TABLE filler")
}

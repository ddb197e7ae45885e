package machine

import (
	"strings"
	"testing"

	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// No more tables are made when gateways could soon not be told of all, until others are
// dropped. A replica that has loaded its records sees the same sizes.
func TestMetaTablesAreBounded(t *testing.T) {
	testtier.LongSequential(t) // It encodes 32 MiB of metadata.
	s := newCaseOf(t, compat.KeptHistory).s
	create := func(id string, bytes int) metastore.Answer {
		table := metastoretest.HashTable(id, 0, 32)
		table.Comment = strings.Repeat("x", bytes)
		return applyTo(t, s, metastore.CmdCreateTable, metastore.CreateTable{RequestID: id, Table: table})
	}
	mustAccept(t, create("a", metastore.MaxTableBytes-10_000))
	s = again(t, s) // Its estimate is above the limit.
	last := mustAccept(t, create("b", 10_000)).Table
	before := s.Counters
	mustReject(t, create("c", 0), sqlstate.ProgramLimitExceeded)
	if before.NextAnswer++; s.Counters != before {
		t.Errorf("a refused table changes %+v to %+v", before, s.Counters)
	}
	mustAccept(t, applyTo(t, s, metastore.CmdDropTable, metastore.DropTable{RequestID: "drop", ID: last.ID}))
	mustAccept(t, create("d", 0))
}

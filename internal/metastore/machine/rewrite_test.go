package machine

import (
	"encoding/json"
	"reflect"
	"testing"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/sqlstate"
)

// lockWithCopy locks a table, and creates the lock's copy with some columns.
func (c *busyCase) lockWithCopy(t *catalog.Table, columns []catalog.Column) (locked, filled *catalog.Table) {
	locked = c.accept(metastore.CmdLockTable, metastore.LockTable{RequestID: c.id(), ID: t.ID, Version: t.Version}).Table
	filled = metastoretest.PlainTable(t.Name, 1)
	filled.ID, filled.Schema, filled.Temporary, filled.Lock, filled.Columns = t.ID, t.Schema, t.Temporary, locked.Lock, columns
	return locked, c.create(filled, true)
}

// readingItself makes a table a materialized view that uses its own second column. It keeps n columns.
func (c *busyCase) readingItself(t *catalog.Table, n int) *catalog.Table {
	query := viewOn(t).View
	query.Materialized = true
	d := &metastore.Definition{Version: t.Version, Columns: t.Columns[:n], View: query}
	return c.accept(metastore.CmdAlterTable, metastore.AlterTable{RequestID: c.id(), ID: t.ID, Definition: d}).Table
}

// rejectUntouched expects a rejection that changes nothing.
func (c *busyCase) rejectUntouched(request metastore.Request, code sqlstate.Code) {
	c.t.Helper()
	before := c.s.Snapshot()
	mustReject(c.t, c.do(request.Command(), request), code)
	if after := c.s.Snapshot(); !reflect.DeepEqual(before, after) {
		c.t.Errorf("%s has changed %+v into %+v", request.Command(), before, after)
	}
}

func TestTheCopyOfALockDoesNotReplaceItsTable(t *testing.T) {
	c := newHistoryCase(t)
	c.accept(metastore.CmdCreateView, metastore.CreateView{RequestID: c.id(), View: viewOn(c.table)})
	_, filled := c.lockWithCopy(c.table, c.table.Columns)
	publish := metastore.PublishTable{RequestID: c.id(), ID: filled.ID, Replace: true}
	c.rejectUntouched(publish, sqlstate.ObjectInUse)
	comment := &metastore.Comment{Relation: c.table.ID, Text: "first"}
	commit := metastore.CommitTransaction{RequestID: c.id(), Changes: []metastore.CatalogChange{{Comment: comment}, {Publish: &publish}}}
	c.rejectUntouched(commit, sqlstate.ObjectInUse)
}

// Replicas of earlier releases accept these entries, so all must.
func TestTheCopyOfALockReplacesATableWithoutHistory(t *testing.T) {
	c := newHistoryCase(t)
	c.accept(metastore.CmdLeaseGateway, metastore.LeaseGateway{RequestID: c.id(), Gateway: "g", UntilUnixMS: 1})
	temporary := c.create(metastoretest.TemporaryTable("g", "s", "u"), false)
	_, filled := c.lockWithCopy(temporary, temporary.Columns)
	c.accept(metastore.CmdPublishTable, metastore.PublishTable{RequestID: c.id(), ID: filled.ID, Replace: true})

	_, filled = c.lockWithCopy(c.table, c.table.Columns)
	publish := &metastore.PublishTable{ID: filled.ID, Replace: true}
	body, err := json.Marshal(metastore.CommitTransaction{RequestID: c.id(), Changes: []metastore.CatalogChange{{Publish: publish}}})
	if err == nil {
		_, err = c.s.Apply(MetaCommand{Command: metastore.CmdCommitTransaction, Body: body})
	}
	if err != nil || c.s.tables.Relation(filled.ID) == nil {
		t.Errorf("an entry without a clock has not published the copy: %v", err)
	}
}

func TestAViewThatReadsItsOwnMissingColumnIsNotAltered(t *testing.T) {
	c := newHistoryCase(t)
	v := c.readingItself(c.table, 1)
	rename := metastore.AlterTable{RequestID: c.id(), ID: v.ID, Actions: []metastore.AlterAction{{Kind: metastore.AlterRenameTable, NewName: "u"}}}
	c.rejectUntouched(rename, sqlstate.InvalidObjectDefinition)
	c.drop(v.ID)
}

func TestARewriteDoesNotCascadeToItsOwnTable(t *testing.T) {
	c := newHistoryCase(t)
	rewrite := func(t *catalog.Table) metastore.AlterTable {
		locked, filled := c.lockWithCopy(c.readingItself(t, 2), t.Columns[:1])
		return metastore.AlterTable{
			RequestID: c.id(), ID: t.ID, Actions: []metastore.AlterAction{{Kind: metastore.AlterDropColumn, Name: "v", Cascade: true}},
			Definition: &metastore.Definition{Version: locked.Version, Columns: filled.Columns, Unlock: true},
		}
	}
	c.rejectUntouched(rewrite(c.create(metastoretest.PlainTable("forgotten", 1), false)), sqlstate.InvalidObjectDefinition)

	request := rewrite(c.table)
	c.rejectUntouched(metastore.CommitTransaction{RequestID: c.id(), Changes: []metastore.CatalogChange{{Alter: &request}}}, sqlstate.InvalidObjectDefinition)
	c.accept(metastore.CmdAlterTable, request) // as replicas of earlier releases do if the table has a history
}

func TestADroppedColumnDoesNotCascadeToItsOwnTable(t *testing.T) {
	for _, version := range []compat.Gate{compat.RowSecurity - 1, compat.RowSecurity, compat.LargeCatalogs} {
		c := newHistoryCase(t)
		c.s = newCaseOf(t, version).s
		v := c.readingItself(c.create(metastoretest.PlainTable("forgotten", 1), false), 2)
		request := metastore.AlterTable{
			RequestID: c.id(), ID: v.ID, Actions: []metastore.AlterAction{{Kind: metastore.AlterDropColumn, Name: "v", Cascade: true}},
			Definition: &metastore.Definition{Version: v.Version, Columns: v.Columns[:1]},
		}
		if version < compat.RowSecurity {
			c.accept(metastore.CmdAlterTable, request) // as release 0.3 does
		} else {
			c.rejectUntouched(request, sqlstate.InvalidObjectDefinition)
		}
	}
}

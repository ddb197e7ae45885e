package system

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"skein/catalog"
	"skein/gateway/session"
	"skein/internal/privilege"
	"skein/internal/types/coltype"
	"skein/sql"
	"skein/sql/bind"
)

func fillNamespace(s *State, r *rows) {
	for _, name := range s.schemas() {
		acl := shownSchemaACL(s, name)
		r.row().set("oid", s.SchemaOID(name)).set("nspname", name).set("nspowner", roleOID(acl.OwnerName())).set("nspacl", aclOf(privilege.Schema, acl))
	}
}

// bytesPerPage is the unit of relpages.
const bytesPerPage = 8192

// noPages is a table's relpages in a PostgreSQL session. A client that finds pages reads them by ranges of ctid, which
// Skein lacks.
const noPages = 0

func fillClass(s *State, r *rows) {
	add := func(oid int64, name, kind, schema string, acl *privilege.ACL, temporary *catalog.Temporary) *rows {
		return r.row().set("oid", oid).set("relfilenode", oid).set("relname", name).set("relkind", kind).
			set("relnamespace", s.SchemaOID(schema)).set("relowner", roleOID(acl.OwnerName())).set("relpersistence", persistence(temporary))
	}
	for _, q := range selected(s).sequences {
		add(s.sequenceOID(q), q.Name, "S", q.Schema, q.ACL, q.Temporary).
			set("reltuples", 1).set("relnatts", len(SequenceTable(q).Columns)).set("relacl", aclOf(privilege.Sequence, q.ACL))
	}
	for _, t := range s.relations() {
		kind, pages, tuples := "v", int64(0), int64(-1)
		if !t.System && t.Kind() != catalog.KindView {
			if kind = "r"; (r.needs("relpages") && !s.PostgreSQL || r.needs("reltuples")) && !hidesRows(s, t) {
				size := s.Stats(t)
				pages, tuples = int64(size.Bytes/bytesPerPage), int64(size.Rows)
			}
		}
		if t.Kind() == catalog.KindMaterializedView {
			kind = "m"
		}
		indexes, security := s.indexesOf(t), t.RowSecurity.OrEmpty()
		add(s.RelationOID(t), t.Name, kind, t.Schema, t.ACL, t.Temporary).
			set("reltype", s.rowTypeOID(t)).set("relam", amHeap).set("relpages", either{flight: pages, postgres: noPages}).set("reltuples", tuples).
			set("relnatts", len(listedColumns(t))).set("relchecks", len(t.Checks)).set("relhasindex", len(indexes) > 0).set("relhasrules", t.ReadOnly()).
			set("relrowsecurity", security.Enabled).set("relforcerowsecurity", security.Forced).
			set("relispopulated", t.View == nil || !t.View.Unpopulated).set("relacl", aclOf(privilege.Table, t.ACL))
		if s.PostgreSQL {
			s.setRelation(r, t)
		} else if r.needs("reloptions") {
			r.set("reloptions", relationOptions(t))
		}
		for _, x := range indexes {
			add(x.oid, x.Name, "i", t.Schema, t.ACL, t.Temporary).set("relam", amBtree).set("reltuples", tuples).set("relnatts", len(x.attributes()))
			if s.PostgreSQL && x.Options.Method == "hash" {
				r.set("relam", amHash)
			} else if x.Keyless() {
				r.set("relam", keylessMethodOIDs[x.Options.Method])
			}
			if s.PostgreSQL && len(x.Options.Storage) > 0 {
				r.set("reloptions", x.Options.Storage)
			}
		}
	}
}

// setRelation completes the pg_class row of a table or view for a PostgreSQL session. PostgreSQL enforces foreign keys
// with triggers, so clients look for them only if relhastriggers is set.
func (s *State) setRelation(r *rows, t *catalog.Table) {
	switch {
	case isCatalogTable(t):
		// A catalog table stores no rows. From -1, estimates of bloat would derive a negative size, and report the difference as waste.
		r.set("relkind", "r").set("relhasrules", false).set("reltuples", 0)
		setFrozen(s, r)
	case t.System || t.Kind() == catalog.KindView:
		r.set("relam", 0).set("relfilenode", 0)
	default:
		r.set("relreplident", "d")
		setFrozen(s, r)
	}
	if r.needs("relhastriggers") {
		r.set("relhastriggers", s.hasForeignKeys(t))
	}
	if r.needs("reloptions") {
		r.set("reloptions", storageOptions(s, t))
	}
}

// persistence is relpersistence.
func persistence(owner *catalog.Temporary) string {
	if owner != nil {
		return "t"
	}
	return "p"
}

// relationOptions is reloptions: a text array of name=value, or nil for a view without options.
func relationOptions(t *catalog.Table) any {
	options := bind.ViewOptions(t)
	if !t.System && t.Kind() != catalog.KindView {
		options = bind.TableOptions(t)
	} else if options == nil {
		return nil
	}
	var list []string
	for _, o := range options {
		element := o.Name + "=" + o.Value
		if o.IsText {
			element = quoteElement(element)
		}
		list = append(list, element)
	}
	return "{" + strings.Join(list, ",") + "}"
}

func fillAttribute(s *State, r *rows) {
	relations := r.wanted["attrelid"]
	add := func(relation int64, ordinal int, c *catalog.Column) *rows {
		kind := s.typeOf(c)
		r.row().set("attrelid", relation).set("attnum", ordinal+1).set("attname", c.Name).
			set("atttypid", kind.oid).set("atttypmod", s.typeModifier(c)).set("attlen", kind.length).set("attbyval", kind.byValue())
		if c.Domain != nil {
			r.set("atttypid", typeOID(s, c)).set("atttypmod", noTypeModifier)
		}
		if s.PostgreSQL {
			alignment, storage := kind.physical()
			r.set("attalign", alignment).set("attstorage", storage).set("attcollation", collationOf(kind, c.Domain))
		}
		return r
	}
	for _, q := range selected(s).sequences {
		for i, columns := 0, sequenceLayout.descriptor.Columns; s.PostgreSQL && i < len(columns); i++ {
			add(s.sequenceOID(q), i, &columns[i]).set("attnotnull", true)
		}
	}
	for _, t := range s.relations() {
		oid := s.RelationOID(t)
		for i := 0; relations.HasNumber(oid) && i < len(listedColumns(t)); i++ {
			c := &t.Columns[i]
			_, dims := coltype.Leaf(c.Type)
			g := generationOf(c)
			add(oid, i, c).set("attndims", dims).set("attnotnull", !c.Nullable).set("atthasdef", c.DeclaredDefault() != "" || c.Generated != "").
				set("attidentity", g.identityCode).set("attgenerated", g.generatedCode).set("attacl", columnACL(t, i))
			if s.PostgreSQL {
				setDeclaration(s, r, t, c)
			}
		}
		for _, x := range s.indexesOf(t) {
			for i := 0; relations.HasNumber(x.oid) && i < len(x.attributes()); i++ {
				add(x.oid, i, x.column(t, i))
			}
		}
	}
}

func fillAttrDef(s *State, r *rows) {
	for _, t := range selected(s).tables {
		for i := range t.Columns {
			if d := valueOf(s, t, &t.Columns[i]); d != "" {
				r.row().set("oid", s.defaultOID(t, i)).set("adrelid", s.RelationOID(t)).set("adnum", i+1).set("adbin", d)
			}
		}
	}
}

// utf8Encoding is PostgreSQL's number of UTF-8.
const utf8Encoding = 6

func fillDatabase(s *State, r *rows) {
	acl := s.Meta.Policy.OrInitial().Database
	r.row().set("oid", DatabaseOIDFor(s.PostgreSQL)).set("datname", Catalog).set("datdba", roleOID(acl.OwnerName())).set("encoding", utf8Encoding).
		set("datfrozenxid", frozenXID(s)).set("datminmxid", firstMultiXact).set("datacl", either{postgres: aclOf(privilege.Database, acl).postgres})
}

func fillPgTables(s *State, r *rows) {
	for _, t := range s.relations() {
		if t.View == nil && !t.System || isCatalogTable(t) {
			r.row().set("schemaname", t.Schema).set("tablename", t.Name).set("tableowner", ownerName(t.ACL)).set("hasindexes", len(s.indexesOf(t)) > 0).
				set("hastriggers", s.PostgreSQL && s.hasForeignKeys(t)).set("rowsecurity", t.RowSecurity.OrEmpty().Enabled)
		}
	}
}

func fillPgViews(s *State, r *rows) {
	for _, v := range slices.Concat(selected(s).views, selected(s).system) {
		if isCatalogTable(v) {
			continue
		}
		r.row().set("schemaname", v.Schema).set("viewname", v.Name).set("viewowner", ownerName(v.ACL))
		if !v.System {
			r.setText("definition", func() string { return s.viewQuery(v) })
		}
	}
}

func fillConstraint(s *State, r *rows) {
	fillDomainChecks(s, r)
	for _, t := range selected(s).tables {
		add := func(oid int64, name, kind string, columns []int) *rows {
			return r.row().set("oid", oid).set("conname", name).set("contype", kind).set("conkey", columnList(columns)).
				set("connamespace", s.SchemaOID(t.Schema)).set("conrelid", s.RelationOID(t)).
				set("confupdtype", " ").set("confdeltype", " ").set("confmatchtype", " ")
		}
		for _, x := range s.keyConstraints(t) {
			_, code := x.constraintType()
			add(x.constraintOID, x.Name, code, x.ordinals).setDeferral(x.Deferral).set("convalidated", !x.NotValid).set("conindid", x.oid)
		}
		for i, check := range t.Checks {
			add(s.checkOID(t, i), check.Name, "c", t.Ordinals(check.Columns)).
				set("convalidated", !check.NotValid).set("connoinherit", check.NoInherit).
				setText("conbin", func() string { return skeinText(s).Condition(t, check) })
		}
		for _, k := range s.foreignKeysOf(t) {
			add(k.oid, k.Key.Name, "f", k.ChildOrdinals()).setDeferral(k.Key.Deferral).set("convalidated", !k.Key.NotValid).
				set("conindid", k.parentKey.oid).set("confrelid", s.RelationOID(k.Parent)).set("confkey", columnList(k.ParentOrdinals())).
				set("confupdtype", actionCodes[k.Key.OnUpdate]).set("confdeltype", actionCodes[k.Key.OnDelete]).set("confmatchtype", "s")
		}
	}
}

// columnList is an array of column numbers. It is NULL in a PostgreSQL session if it is empty.
func columnList(columns []int) either {
	list := integerArray(columnNumbers(columns))
	if len(columns) == 0 {
		list.postgres = nil
	}
	return list
}

// fillSettings lists what SHOW ALL does for a PostgreSQL session, and presetSettings for a Flight session.
func fillSettings(s *State, r *rows) {
	var settings []session.Description
	if !s.PostgreSQL {
		settings = presetSettings(s)
	} else if s.Settings != nil {
		settings = s.Settings()
	}
	for _, d := range settings {
		category, context, source := "Preset Options", "internal", "default"
		if d.Changeable {
			category, context = "Client Connection Defaults", "user"
		}
		if d.Changed {
			source = "session"
		}
		r.row().set("name", d.Name).set("setting", d.Value).set("unit", unlessZero(d.Unit)).set("vartype", d.Type).set("short_desc", d.Doc).
			set("category", category).set("context", context).set("source", source).set("boot_val", d.Default).set("reset_val", d.Default)
	}
}

// presetSettings are the settings that tools written for PostgreSQL read from any server.
func presetSettings(s *State) (list []session.Description) {
	for _, setting := range [][3]string{
		{"block_size", strconv.Itoa(bytesPerPage), "Size of the unit that relpages counts."},
		{"client_encoding", "UTF8", "Encoding of texts."},
		{"default_transaction_isolation", cmp.Or(s.Isolation, "repeatable read"), "Isolation level of new transactions."},
		{"integer_datetimes", "on", "Timestamps are integers."},
		{"lc_collate", "C", "Texts are ordered by their bytes."},
		{"max_identifier_length", "63", "Bytes of the longest name."},
		{"server_encoding", "UTF8", "Encoding of texts."},
		{"server_version", sql.PostgresVersion, "Version of PostgreSQL whose grammar the server reads."},
		{"server_version_num", sql.PostgresVersion[:2] + "0000", "The same as a number."},
		{"skein_version", s.Version, "Version of Skein."},
		{"standard_conforming_strings", "on", "Backslashes in strings are ordinary characters."},
	} {
		list = append(list, session.Description{Setting: session.Setting{Name: setting[0], Value: setting[1], Doc: setting[2]}, Default: setting[1], Type: "string"})
	}
	return list
}

func fillAccessMethods(s *State, r *rows) {
	add := func(oid int64, name, kind string) {
		r.row().set("oid", oid).set("amname", name).set("amtype", kind).set("amhandler", handlerOf(name).oid)
	}
	add(amHeap, "heap", "t")
	add(amBtree, "btree", "i")
	add(amHash, "hash", "i")
	for _, method := range keylessMethods(s) {
		add(keylessMethodOIDs[method], method, "i")
	}
}

// defaultTablespace is pg_default, which has all relations.
const defaultTablespace = 1663

func fillTablespaces(_ *State, r *rows) {
	r.row().set("oid", defaultTablespace).set("spcname", "pg_default").set("spcowner", ownerOID)
}

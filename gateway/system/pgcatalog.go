package system

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"skein/catalog"
	"skein/internal/base/coltype"
	"skein/internal/privilege"
	"skein/sql"
	"skein/sql/bind"
)

// pgTables are PostgreSQL's catalog as a Flight session sees it. Its vectors and most of its arrays
// are texts as PostgreSQL prints them.
var pgTables = []table{
	defineIn(ImplicitSchema, "pg_namespace", fillNamespace, slices.Concat(numbers("oid"), texts("nspname"), numbers("nspowner"), texts("nspacl"))...),
	defineIn(ImplicitSchema, "pg_class", fillClass, slices.Concat(numbers("oid"), texts("relname"),
		numbers("relnamespace reltype reloftype relowner relam relfilenode reltablespace relpages reltuples reltoastrelid"),
		flags("relhasindex relisshared"), texts("relpersistence relkind"), numbers("relnatts relchecks"),
		flags("relhasrules relhastriggers relhassubclass relrowsecurity relispopulated relispartition"), texts("relacl reloptions relpartbound"),
		flags("relforcerowsecurity"))...),
	defineIn(ImplicitSchema, "pg_attribute", fillAttribute, slices.Concat(numbers("attrelid"), texts("attname"),
		numbers("atttypid attlen attnum atttypmod attndims"), flags("attbyval attnotnull atthasdef atthasmissing"),
		texts("attidentity attgenerated"), flags("attisdropped attislocal"), numbers("attinhcount attcollation attstattarget"), texts("attacl attoptions"))...),
	defineIn(ImplicitSchema, "pg_attrdef", fillAttrDef, slices.Concat(numbers("oid adrelid adnum"), texts("adbin"))...),
	defineIn(ImplicitSchema, "pg_type", fillType, slices.Concat(numbers("oid"), texts("typname"), numbers("typnamespace typowner typlen"),
		flags("typbyval"), texts("typtype typcategory"), flags("typispreferred typisdefined"), texts("typdelim"),
		numbers("typrelid typelem typarray"), texts("typinput typoutput"), flags("typnotnull"), numbers("typbasetype typtypmod typndims typcollation"), texts("typdefault"))...),
	defineIn(ImplicitSchema, "pg_database", fillDatabase, slices.Concat(numbers("oid"), texts("datname"), numbers("datdba encoding"),
		texts("datcollate datctype"), flags("datistemplate datallowconn"), numbers("datconnlimit dattablespace"), texts("datacl"))...),
	defineIn(ImplicitSchema, "pg_tables", fillPgTables, slices.Concat(texts("schemaname tablename tableowner tablespace"), flags("hasindexes hasrules hastriggers rowsecurity"))...),
	defineIn(ImplicitSchema, "pg_views", fillPgViews, texts("schemaname viewname viewowner definition")...),
	defineIn(ImplicitSchema, "pg_matviews", fillMaterializedViews, slices.Concat(texts("schemaname matviewname matviewowner definition tablespace"), flags("hasindexes ispopulated"))...),
	defineIn(ImplicitSchema, "pg_index", fillIndex, slices.Concat(numbers("indexrelid indrelid indnatts indnkeyatts"),
		flags("indisunique indnullsnotdistinct indisprimary indisexclusion indimmediate indisclustered indisvalid indisready indislive indisreplident"),
		texts("indkey indoption indexprs indpred"))...),
	defineIn(ImplicitSchema, "pg_indexes", fillIndexes, texts("schemaname tablename indexname tablespace indexdef")...),
	defineIn(ImplicitSchema, "pg_constraint", fillConstraint, slices.Concat(numbers("oid"), texts("conname"), numbers("connamespace"),
		texts("contype"), flags("condeferrable condeferred convalidated"), numbers("conrelid contypid conindid conparentid confrelid"),
		texts("confupdtype confdeltype confmatchtype conkey confkey conbin"))...),
	defineIn(ImplicitSchema, "pg_settings", fillSettings, slices.Concat(texts("name setting unit category short_desc context vartype source min_val max_val boot_val reset_val"))...),
	defineIn(ImplicitSchema, "pg_roles", fillRoles, slices.Concat(numbers("oid"), texts("rolname"), flags("rolsuper rolinherit rolcreaterole rolcreatedb rolcanlogin rolreplication rolbypassrls"), numbers("rolconnlimit"), []catalog.Column{textArray("rolconfig")})...),
	defineIn(ImplicitSchema, "pg_user", fillUser, slices.Concat(texts("usename"), numbers("usesysid"), flags("usecreatedb usesuper userepl usebypassrls"), []catalog.Column{textArray("useconfig")})...),
	defineIn(ImplicitSchema, "pg_am", fillAccessMethods, slices.Concat(numbers("oid"), texts("amname amtype"))...),
	defineIn(ImplicitSchema, "pg_stat_activity", fillActivity, slices.Concat(texts("datname usename application_name state query_id query"), []catalog.Column{moment("query_start")})...),
	defineIn(ImplicitSchema, "pg_description", fillDescription, slices.Concat(numbers("objoid classoid objsubid"), texts("description"))...),
	defineIn(ImplicitSchema, "pg_shdescription", fillSharedDescription, slices.Concat(numbers("objoid classoid"), texts("description"))...),
	defineIn(ImplicitSchema, "pg_enum", fillEnum, slices.Concat(numbers("oid enumtypid enumsortorder"), texts("enumlabel"))...),
	defineIn(ImplicitSchema, "pg_inherits", noRows, numbers("inhrelid inhparent inhseqno")...),
	defineIn(ImplicitSchema, "pg_depend", fillDepend, slices.Concat(numbers("classid objid objsubid refclassid refobjid refobjsubid"), texts("deptype"))...),
	defineIn(ImplicitSchema, "pg_trigger", noRows, slices.Concat(numbers("oid tgrelid tgfoid"), texts("tgname tgenabled"))...),
	defineIn(ImplicitSchema, "pg_sequence", fillPgSequence, slices.Concat(numbers("seqrelid seqtypid seqstart seqincrement seqmax seqmin seqcache"), flags("seqcycle"))...),
	defineIn(ImplicitSchema, "pg_extension", noRows, slices.Concat(numbers("oid extowner extnamespace"), texts("extname extversion"))...),
	defineIn(ImplicitSchema, "pg_tablespace", noRows, slices.Concat(numbers("oid spcowner"), texts("spcname spcacl"))...),
	defineIn(ImplicitSchema, "pg_collation", noRows, slices.Concat(numbers("oid collnamespace collowner collencoding"), texts("collname collprovider"))...),
}

func fillNamespace(s *State, r *rows) {
	for _, name := range s.schemas() {
		acl := s.Meta.SchemaACL(name)
		r.add(s.SchemaOID(name), name, roleOID(acl.OwnerName()), aclOf(privilege.Schema, acl))
	}
}

// bytesPerPage is the unit of relpages.
const bytesPerPage = 8192

func fillClass(s *State, r *rows) {
	keyed := s.withForeignKeys()
	for _, q := range s.Meta.Sequences {
		r.add(s.sequenceOID(q), q.Name, s.SchemaOID(q.Schema), 0, 0, roleOID(q.ACL.OwnerName()), 0, s.sequenceOID(q), 0, 1, 1, 0,
			false, false, persistence(q.Temporary), "S", len(SequenceTable(q).Columns), 0, false, false, false, false, true, false, aclOf(privilege.Sequence, q.ACL), nil, nil, false)
		r.set("relreplident", "n")
	}
	for _, t := range s.relations() {
		kind, pages, tuples := "v", int64(0), int64(-1)
		if !t.System && t.Kind() != catalog.KindView {
			if kind = "r"; !hidesRows(s, t) {
				pages, tuples = int64(s.Stats(t).Bytes/bytesPerPage), int64(s.Stats(t).Rows)
			}
		}
		if t.Kind() == catalog.KindMaterializedView {
			kind = "m"
		}
		r.add(s.RelationOID(t), t.Name, s.SchemaOID(t.Schema), s.rowTypeOID(t), 0, roleOID(t.ACL.OwnerName()), amHeap, s.RelationOID(t), 0, pages, tuples, 0,
			len(s.indexesOf(t)) > 0, false, persistence(t.Temporary), kind, len(t.Columns), len(t.Checks), t.ReadOnly(), false, false, t.RowSecurity.OrEmpty().Enabled, t.View == nil || !t.View.Unpopulated, false,
			aclOf(privilege.Table, t.ACL), relationOptions(t), nil, t.RowSecurity.OrEmpty().Forced)
		if s.PostgreSQL {
			s.setRelation(r, t, keyed[t.ID])
		}
		for _, x := range s.indexesOf(t) {
			r.add(x.oid, x.Name, s.SchemaOID(t.Schema), 0, 0, roleOID(t.ACL.OwnerName()), amBtree, x.oid, 0, int64(1), tuples, 0,
				false, false, persistence(t.Temporary), "i", len(x.attributes()), 0, false, false, false, false, true, false, nil, nil, nil, false)
			r.set("relreplident", "n")
			x.setStorage(s, r)
		}
	}
}

// setRelation completes the row of a table or view in pg_class. keyed says that it is on one side
// of a foreign key. Clients ask for those only if a table has triggers, which enforce them in PostgreSQL.
func (s *State) setRelation(r *rows, t *catalog.Table, keyed bool) {
	identity := "d"
	if isCatalogTable(t) {
		identity = "n"
		r.set("relkind", "r")
		r.set("relhasrules", false)
	} else if t.System || t.Kind() == catalog.KindView {
		identity = "n"
		r.set("relam", 0)
		r.set("relfilenode", 0)
	}
	r.set("relreplident", identity)
	r.set("relhastriggers", keyed)
	r.set("relnatts", len(listedColumns(t)))
	r.set("reloptions", storageOptions(s, t))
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
			element = `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(element) + `"`
		}
		list = append(list, element)
	}
	return "{" + strings.Join(list, ",") + "}"
}

func fillAttribute(s *State, r *rows) {
	for _, t := range s.relations() {
		for i := range listedColumns(t) {
			c := &t.Columns[i]
			kind, g := s.typeOf(c), generationOf(c)
			_, dims := coltype.Leaf(c.Type)
			r.add(s.RelationOID(t), c.Name, kind.oid, kind.length, i+1, s.typeModifier(c), dims, kind.length > 0 && kind.length <= 8, !c.Nullable,
				c.DeclaredDefault() != "" || c.Generated != "", false, g.identityCode, g.generatedCode, false, true, 0, 0, -1, columnACL(t, i))
			if setAttribute(r, kind); s.PostgreSQL {
				setDeclaration(s, r, t, c)
			}
		}
		for _, x := range s.indexesOf(t) {
			for i := range x.attributes() {
				c := x.column(t, i)
				kind := s.typeOf(c)
				r.add(x.oid, c.Name, kind.oid, kind.length, i+1, s.typeModifier(c), 0, kind.length > 0 && kind.length <= 8, false,
					false, false, "", "", false, true, 0, 0, -1)
				setAttribute(r, kind)
			}
		}
	}
}

func setAttribute(r *rows, kind sqlType) {
	alignment, storage := kind.physical()
	r.set("attalign", alignment)
	r.set("attstorage", storage)
	r.set("attcollation", kind.collation())
}

func fillAttrDef(s *State, r *rows) {
	for _, t := range s.Meta.Tables {
		for i := range t.Columns {
			if d := valueOf(s, t, &t.Columns[i]); d != "" {
				r.add(s.defaultOID(t, i), s.RelationOID(t), i+1, d)
			}
		}
	}
}

// utf8Encoding is PostgreSQL's number of UTF-8.
const utf8Encoding = 6

func fillDatabase(s *State, r *rows) {
	r.add(databaseOID, Catalog, roleOID(s.Meta.Policy.OrInitial().Database.OwnerName()), utf8Encoding, "C", "C", false, true, -1, 0, nil)
	r.set("datacl", aclOf(privilege.Database, s.Meta.Policy.OrInitial().Database))
}

func fillPgTables(s *State, r *rows) {
	keyed := s.withForeignKeys()
	for _, t := range s.relations() {
		if t.View == nil && !t.System || isCatalogTable(t) {
			r.add(t.Schema, t.Name, ownerName(t.ACL), nil, len(s.indexesOf(t)) > 0, false, false, t.RowSecurity.OrEmpty().Enabled)
			r.set("hastriggers", keyed[t.ID])
		}
	}
}

func fillPgViews(s *State, r *rows) {
	for _, v := range s.Meta.Views {
		r.add(v.Schema, v.Name, ownerName(v.ACL), s.viewQuery(v))
	}
	for _, t := range s.system {
		if !isCatalogTable(t) {
			r.add(t.Schema, t.Name, ownerName(t.ACL), nil)
		}
	}
}

func fillConstraint(s *State, r *rows) {
	for _, t := range s.Meta.Tables {
		for _, x := range s.keyConstraints(t) {
			_, code := x.constraintType()
			r.add(x.oid, x.Name, s.SchemaOID(t.Schema), code, false, false, !x.NotValid, s.RelationOID(t), 0, x.oid, 0, 0,
				" ", " ", " ", columnList(x.ordinals), nil, nil)
			r.set("connoinherit", true)
		}
		for i, check := range t.Checks {
			r.add(s.checkOID(t, i), check.Name, s.SchemaOID(t.Schema), "c", false, false, !check.NotValid, s.RelationOID(t), 0, 0, 0, 0,
				" ", " ", " ", columnList(t.Ordinals(check.Columns)), nil, check.Expr)
			r.set("connoinherit", check.NoInherit)
		}
		for _, k := range s.foreignKeysOf(t) {
			r.add(k.oid, k.Key.Name, s.SchemaOID(t.Schema), "f", false, false, !k.Key.NotValid, s.RelationOID(t), 0, k.parentKey.oid, 0, s.RelationOID(k.Parent),
				actionCodes[k.Key.OnUpdate], actionCodes[k.Key.OnDelete], "s", columnList(k.ChildOrdinals()), columnList(k.ParentOrdinals()), nil)
			r.set("connoinherit", true)
		}
	}
}

// columnList is an array of column numbers.
func columnList(columns []int) either {
	list := either{flight: ordinals(columns, "{", ",", "}")}
	if len(columns) > 0 {
		list.postgres = columnNumbers(columns)
	}
	return list
}

// numbersOf are column ordinals as texts, from 1.
func numbersOf(columns []int) []string {
	out := make([]string, len(columns))
	for i, c := range columns {
		out[i] = strconv.Itoa(c + 1)
	}
	return out
}

// fillSettings tells what clients of PostgreSQL want to know of a server and
// what here never changes.
func fillSettings(s *State, r *rows) {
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
		r.add(setting[0], setting[1], nil, "Preset Options", setting[2], "internal", "string", "default", nil, nil, setting[1], setting[1])
	}
}

// fillSessionSettings lists what SHOW ALL does.
func fillSessionSettings(s *State, r *rows) {
	if s.Settings == nil {
		return
	}
	for _, d := range s.Settings() {
		category, context, source := "Preset Options", "internal", "default"
		if d.Changeable {
			category, context = "Client Connection Defaults", "user"
		}
		if d.Changed {
			source = "session"
		}
		r.add(d.Name, d.Value, orNull(d.Unit), category, d.Doc, nil, context, d.Type, source)
		r.set("boot_val", d.Default)
		r.set("reset_val", d.Default)
	}
}

func fillAccessMethods(_ *State, r *rows) {
	r.add(amHeap, "heap", "t")
	r.add(amBtree, "btree", "i")
	r.add(amHash, "hash", "i")
}

func fillActivity(s *State, r *rows) {
	for _, q := range slices.SortedFunc(slices.Values(s.Queries), func(a, b Query) int { return cmp.Compare(a.ID, b.ID) }) {
		r.add(Catalog, nil, nil, "active", q.ID, q.Text, q.Started)
	}
}

// defaultTablespace is pg_default, which has all relations.
const defaultTablespace = 1663

func fillTablespaces(_ *State, r *rows) { r.add(defaultTablespace, "pg_default", ownerOID) }

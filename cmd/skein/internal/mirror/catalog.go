package mirror

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"skein/cmd/skein/internal/pgsource"
	"skein/internal/cli/client"
)

// The queries of this file lock no table. Each takes the name of the publication as $1.
// They compare prpubid as int8, because stale statistics would make PostgreSQL prefer its index to that of prrelid.

// describeTables bounds the tables of one query, and so its time.
const describeTables = 20

// fingerprints maps the OID of a relation or type to a digest of its catalog rows.
type fingerprints map[uint32]string

// fingerprintOf is the digest for the OID f.oid. It uses only index lookups.
const fingerprintOf = `hashtextextended(concat_ws(';',
	(SELECT concat_ws(' ', xmin, relfilenode, (SELECT nspname FROM pg_namespace WHERE oid = relnamespace),
		(SELECT string_agg(oid::text, ' ' ORDER BY oid) FROM {schemas} s WHERE pnnspid = relnamespace AND pnpubid = pub.oid),
		CASE WHEN relispartition THEN (SELECT sum((SELECT oid::int8 FROM pg_publication_rel WHERE prrelid = relid AND prpubid::int8 = pub.oid::int8))
			FROM pg_partition_ancestors(f.oid)) END) FROM pg_class WHERE oid = f.oid),
	(SELECT sum(hashtext(xmin::text)::int8 * attnum) FROM pg_attribute WHERE attrelid = f.oid AND attnum > 0),
	(SELECT sum(hashtext(xmin::text)) FROM pg_inherits WHERE inhparent = f.oid),
	(SELECT sum(hashtext(xmin::text)) FROM pg_index WHERE indrelid = f.oid AND (indisprimary OR indisreplident)),
	(SELECT sum(hashtext(xmin::text)) FROM pg_enum WHERE enumtypid = f.oid),
	(SELECT oid FROM pg_publication_rel WHERE prrelid = f.oid AND prpubid::int8 = pub.oid::int8), pub.xmin), 0)::text`

// describeQuery takes the tables' OIDs, whether to print expressions, which can wait for a lock, and whether to print bounds.
// A partition whose concurrent detaching has begun is left out, as PostgreSQL's queries leave it out.
// A partition was created as one if an inherited column's catalog row is as old as that of ctid, because
// ATTACH PARTITION updates the rows of all user columns. The OIDs of users' objects begin at 16384.
const describeQuery = `
WITH RECURSIVE tree (root, oid, parent, attached) AS (
	SELECT o, o, NULL::oid, '' FROM unnest($2::oid[]) o
	UNION ALL SELECT root, inhrelid, inhparent, i.xmin::text FROM tree JOIN pg_inherits i ON inhparent = tree.oid AND NOT {detaching}
), lineage (oid, ancestor) AS (
	SELECT oid, oid FROM tree
	UNION SELECT l.oid, inhparent FROM lineage l JOIN pg_inherits ON inhrelid = ancestor WHERE (SELECT relispartition FROM pg_class WHERE oid = ancestor)
), keys AS (
	SELECT coalesce((SELECT min(oid) FROM pg_constraint WHERE conrelid = indrelid AND conindid = indexrelid AND contype IN ('p', 'u')), indexrelid) AS id,
		indrelid, indisprimary, indisreplident, (SELECT json_agg(attname ORDER BY n) FROM unnest(indkey) WITH ORDINALITY k (number, n)
		JOIN pg_attribute ON attrelid = indrelid AND attnum = number WHERE n <= indnkeyatts) AS names
	FROM pg_index WHERE indrelid = ANY ($2) AND (indisprimary OR indisreplident) AND indimmediate AND indisvalid AND indisunique AND NOT indisexclusion
), inside (root, type, oid) AS (
	SELECT attrelid, atttypid, atttypid FROM pg_attribute WHERE attrelid = ANY ($2) AND attnum > 0 AND atttypid >= 16384
	UNION SELECT root, type, used FROM inside JOIN pg_type t USING (oid), LATERAL (
		SELECT refobjid FROM pg_depend WHERE classid = 'pg_type'::regclass AND objid = t.oid AND refclassid = classid
		UNION ALL SELECT f.atttypid FROM pg_attribute f WHERE f.attrelid = t.typrelid AND f.attnum > 0) u (used)
), byte_orders AS MATERIALIZED (
	SELECT l.oid FROM pg_collation l, pg_database d WHERE datname = current_database()
		AND CASE CASE collprovider WHEN 'd' THEN coalesce(to_json(d) ->> 'datlocprovider', 'c') ELSE collprovider::text END
			WHEN 'b' THEN true WHEN 'c' THEN CASE collprovider WHEN 'd' THEN datcollate ELSE collcollate END ~ '^(C|POSIX)($|\.)' END
)
SELECT json_build_object('OID', c.oid::int8, 'Schema', nspname, 'Name', relname, 'Kind', relkind, 'ViaRoot', pubviaroot,
	'PrimaryKey', (SELECT names FROM keys WHERE indrelid = c.oid AND indisprimary),
	'IdentityIndex', (SELECT names FROM keys WHERE indrelid = c.oid AND indisreplident AND relreplident = 'i' AND relkind = 'r'),
	'Untrusted', current_setting('is_superuser')::bool AND NOT pg_has_role(relowner, current_user, 'MEMBER') AND EXISTS (SELECT FROM (
		SELECT adbin FROM tree JOIN pg_attrdef ON adrelid = tree.oid JOIN pg_attribute ON attrelid = adrelid AND attnum = adnum WHERE root = c.oid AND attgenerated <> ''
		UNION ALL SELECT conbin FROM inside JOIN pg_constraint ON contypid = inside.oid WHERE root = c.oid) e (code)
		WHERE code::text ~ 'COERCETODOMAIN ' OR EXISTS (SELECT FROM regexp_matches(code::text, 'funcid (\d{5,})', 'g') m
			JOIN pg_proc p ON p.oid = m[1]::oid JOIN pg_language l ON l.oid = prolang WHERE lanpltrusted)),
	'KeyIDs', (SELECT string_agg(id::text, ' ' ORDER BY id) FROM keys WHERE indrelid = c.oid),
	'Fingerprints', (SELECT json_object_agg(f.oid, ` + fingerprintOf + `) FROM (SELECT oid FROM tree WHERE root = c.oid
		UNION SELECT CASE typtype WHEN 'e' THEN oid ELSE typrelid END FROM inside JOIN pg_type USING (oid) WHERE root = c.oid AND typtype IN ('e', 'c')) f),
	'Columns', (SELECT json_agg(json_build_object('Name', attname, 'Number', attnum, 'Type', atttypid::int8, 'Modifier', atttypmod,
			'TypeName', format_type(atttypid, atttypmod), 'Collation', nullif(attcollation, 0)::regcollation::text,
			'Linguistic', attcollation <> 0 AND attcollation NOT IN (SELECT oid FROM byte_orders),
			'Generated', attgenerated::text, 'Expression', CASE WHEN $3 THEN pg_get_expr(adbin, adrelid) END,
			'Inputs', (SELECT json_agg(DISTINCT m[1]::int) FROM regexp_matches(adbin::text, ':varattno (\d+)', 'g') m),
			'Reproducible', adbin::text !~ '(funcid|type) \d{5}|COERCEVIAIO|consttype 3734',
			'Labels', enum.labels, 'LabelOrder', enum.sorted, 'LabelRevisions', enum.revisions,
			'Shape', CASE WHEN base.oid >= 16384 THEN (
				SELECT md5(string_agg(item, ' ' ORDER BY item)) FROM inside JOIN pg_type t USING (oid), LATERAL (
					SELECT concat_ws(':', f.attrelid, f.attnum, f.atttypid) FROM pg_attribute f WHERE f.attrelid = t.typrelid AND f.attnum > 0
					UNION ALL SELECT concat_ws(':', e.oid, e.xmin) FROM pg_enum e WHERE enumtypid = t.oid AND t.oid <> base.oid) i (item)
				WHERE root = c.oid AND type = a.atttypid) END,
			'BaseSchema', CASE WHEN base.oid >= 16384 THEN (SELECT s.nspname FROM pg_type t JOIN pg_namespace s ON s.oid = typnamespace WHERE t.oid = base.oid) END,
			'BaseName', CASE WHEN base.oid >= 16384 THEN (SELECT typname FROM pg_type WHERE oid = base.oid) END,
			'Base', base.oid::int8, 'BaseModifier', base.modifier, 'Arrays', base.arrays, 'Dimensions', attndims) ORDER BY attnum)
		FROM pg_attribute a LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum AND attgenerated <> '', LATERAL (
			WITH RECURSIVE w (oid, modifier, arrays, depth) AS (
				SELECT atttypid, atttypmod, 0, 0
				UNION ALL SELECT CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, CASE typtype WHEN 'd' THEN typtypmod ELSE modifier END,
					arrays + (typtype <> 'd')::int, depth + 1
				FROM w, LATERAL (SELECT * FROM pg_type WHERE oid = w.oid OFFSET 0) t WHERE typtype = 'd' OR typinput = 'array_in'::regproc AND typdelim = ',')
			SELECT * FROM w ORDER BY depth DESC LIMIT 1) base, LATERAL (
			SELECT json_object_agg(e.oid, enumlabel), json_agg(enumlabel ORDER BY enumsortorder), json_object_agg(e.oid, e.xmin::text)
			FROM pg_enum e WHERE enumtypid = base.oid) enum (labels, sorted, revisions)
		WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped),
	'Parts', (SELECT json_agg(json_build_object('OID', p.oid::int8, 'Name', format('%I.%I', pn.nspname, p.relname), 'Kind', p.relkind,
			'Persistence', p.relpersistence, 'Identity', p.relreplident, 'Attached', attached, 'Storage', p.relfilenode::int8,
			'Toast', p.reltoastrelid::int8, 'Parent', CASE WHEN $4 THEN parent::int8 END,
			'Bound', CASE WHEN $4 AND parent IS NOT NULL THEN pg_get_expr(p.relpartbound, 0) END,
			'Layout', (SELECT json_agg(CASE WHEN attisdropped THEN '' ELSE attname END ORDER BY attnum) FROM pg_attribute WHERE attrelid = p.oid AND attnum > 0),
			'Born', EXISTS (SELECT FROM pg_attribute a JOIN pg_attribute s USING (attrelid)
				WHERE attrelid = p.oid AND a.attinhcount > 0 AND s.attnum = -1 AND a.xmin = s.xmin AND a.cmin = s.cmin),
			'Revisions', (SELECT json_agg(xmin::text ORDER BY attnum) FROM pg_attribute WHERE attrelid = p.oid AND attnum > 0),
			'Missing', (SELECT json_object_agg(attname, array_to_string(attmissingval, '')) FROM pg_attribute
				WHERE attrelid = p.oid AND atthasmissing AND NOT attisdropped AND cover.ids IS NOT NULL AND NOT EXISTS (
					SELECT FROM {members} r WHERE r.prrelid IN (p.oid, c.oid) AND r.prpubid::int8 = pub.oid::int8 AND r.prattrs IS NOT NULL)),
			'Published', CASE WHEN pubinsert AND pubupdate AND pubdelete AND pubtruncate THEN pub.xmin::text || ' ' || cover.ids END,
			'Member', member.oid IS NOT NULL, 'Inherited', cover.inherited, 'Listed', prattrs IS NOT NULL,
			'Filtered', prqual IS NOT NULL AND NOT EXISTS (SELECT FROM {schemas} s WHERE pnpubid = pub.oid AND pnnspid = p.relnamespace),
			'Unsent', (SELECT json_agg(attname ORDER BY attnum) FROM pg_attribute WHERE attrelid = p.oid AND attnum > 0 AND NOT attisdropped
				AND NOT coalesce(attnum = ANY (prattrs), attgenerated = '' OR attgenerated = {generated}, false))) ORDER BY p.oid)
		FROM tree JOIN pg_class p USING (oid) JOIN pg_namespace pn ON pn.oid = p.relnamespace
		LEFT JOIN {members} member ON prrelid = p.oid AND prpubid::int8 = pub.oid::int8, LATERAL (
			SELECT string_agg(id, ' ' ORDER BY id), bool_or(ancestor <> p.oid) FROM lineage l, LATERAL (
				SELECT 'all' WHERE puballtables
				UNION ALL SELECT r.oid::text FROM pg_publication_rel r WHERE r.prrelid = ancestor AND r.prpubid::int8 = pub.oid::int8
				UNION ALL SELECT concat(s.oid, ':', d.xmin) FROM {schemas} s JOIN pg_depend d ON refobjid = pnnspid AND refclassid = 'pg_namespace'::regclass
				WHERE pnpubid = pub.oid AND classid = 'pg_class'::regclass AND objid = ancestor) m (id)
			WHERE l.oid = p.oid) cover (ids, inherited)
		WHERE root = c.oid))
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace LEFT JOIN pg_publication pub ON pubname = $1 WHERE c.oid = ANY ($2)`

// listQuery takes OIDs, names of tables, names of schemas, and whether to list the publication's tables.
const listQuery = `
SELECT json_build_object('OID', c.oid::int8, 'Schema', nspname, 'Name', relname, 'Wild', wild, 'Stored', relkind IN ('r', 'p'),
	'Root', CASE WHEN relispartition THEN pg_partition_root(c.oid)::oid::int8 END) FROM (
	SELECT oid, bool_or(wild) AS wild FROM (
		SELECT unnest($2::oid[]), false
		UNION ALL SELECT oid, false FROM pg_class WHERE relname = ANY ($3::name[])
		UNION ALL SELECT objid, true FROM pg_depend WHERE refclassid = 'pg_namespace'::regclass AND refobjid = ANY (ARRAY(
			SELECT n.oid FROM pg_namespace n LEFT JOIN pg_publication pub ON pubname = $1 AND $5
			WHERE nspname = ANY ($4::name[]) OR puballtables OR EXISTS (SELECT FROM {schemas} s WHERE pnpubid = pub.oid AND pnnspid = n.oid)))
			AND (SELECT classid = tableoid AND oid >= 16384 AND relkind IN ('r', 'p') AND NOT relispartition AND relpersistence <> 't' FROM pg_class WHERE oid = objid)
		UNION ALL SELECT r.prrelid, true FROM pg_publication_rel r JOIN pg_publication pub ON pub.oid = prpubid WHERE pubname = $1 AND $5 AND NOT EXISTS (
			SELECT FROM pg_partition_ancestors(r.prrelid) JOIN pg_publication_rel a ON a.prrelid = relid WHERE a.prpubid::int8 = pub.oid::int8 AND relid <> r.prrelid)
	) l (oid, wild) GROUP BY oid) l, LATERAL (SELECT * FROM pg_class WHERE oid = l.oid OFFSET 0) c JOIN pg_namespace n ON n.oid = relnamespace ORDER BY nspname, relname`

// catalogQuery runs a query with one column. It substitutes for the parts of the catalog that an older server lacks.
func catalogQuery[T any](ctx context.Context, s *source, query string, args ...any) ([]T, error) {
	schemas, members, generated, detaching := "pg_publication_namespace", "pg_publication_rel", "pubgencols", "inhdetachpending"
	if s.Version < 14_00_00 {
		detaching = "false"
	}
	if s.Version < 15_00_00 {
		schemas = "(SELECT 0::oid AS oid, 0::oid AS pnpubid, 0::oid AS pnnspid WHERE false)"
		members = "(SELECT *, NULL::int2[] AS prattrs, NULL AS prqual FROM pg_publication_rel)"
	}
	if s.Version < 18_00_00 {
		generated = "''"
	}
	query = strings.NewReplacer("{schemas}", schemas, "{members}", members, "{generated}", generated, "{detaching}", detaching).Replace(query)
	values, err := pgsource.Values[T](ctx, s.Conn, query, append([]any{s.publication}, args...)...)
	if err != nil {
		return nil, fmt.Errorf("reading PostgreSQL's catalog: %w", err)
	}
	return values, nil
}

// catalogObjects is catalogQuery for JSON objects. An invalid character in one name, label or default must not fail the
// query for all tables, so it becomes U+FFFD, and flawed (if not nil) is called with that object.
func catalogObjects[T any](ctx context.Context, s *source, flawed func(T), query string, args ...any) ([]T, error) {
	documents, err := catalogQuery[[]byte](ctx, s, "SELECT convert_to(object::text, 'SQL_ASCII') FROM ("+query+") q (object)", args...)
	objects := make([]T, len(documents))
	for i, document := range documents {
		text, invalid := s.charset.Decode(ctx, document)
		if invalid != nil && !pgsource.InvalidText(invalid) {
			return nil, invalid
		}
		if err := json.Unmarshal([]byte(text), &objects[i]); err != nil {
			return nil, fmt.Errorf("reading PostgreSQL's catalog: %w", err)
		}
		if invalid != nil && flawed != nil {
			flawed(objects[i])
		}
	}
	return objects, err
}

// describe returns the tables of those entries whose sources exist.
func (s *source) describe(ctx context.Context, entries []*entry) (map[uint32]*table, error) {
	found := map[uint32]*table{}
	for some := range slices.Chunk(oidsOf(entries), describeTables) {
		tables, err := catalogObjects(ctx, s, func(t *table) { t.garbled = true }, describeQuery, some, s.expressions, s.bounds)
		if err != nil {
			return nil, err
		}
		for _, t := range tables {
			found[t.OID] = t
		}
	}
	return found, nil
}

// outdated returns the OIDs whose current fingerprints differ from the known ones.
func (s *source) outdated(ctx context.Context, known ...fingerprints) (map[uint32]bool, error) {
	var oids []uint32
	var digests []string
	for _, f := range known {
		for _, oid := range slices.Sorted(maps.Keys(f)) {
			oids, digests = append(oids, oid), append(digests, f[oid])
		}
	}
	if len(oids) == 0 {
		return nil, nil
	}
	oids, err := catalogQuery[uint32](ctx, s, `SELECT f.oid FROM unnest($2::oid[], $3::text[]) f (oid, digest)
		LEFT JOIN pg_publication pub ON pubname = $1 WHERE digest <> `+fingerprintOf, oids, digests)
	changed := map[uint32]bool{}
	for _, oid := range oids {
		changed[oid] = true
	}
	return changed, err
}

func (f fingerprints) among(oids map[uint32]bool) bool {
	for oid := range f {
		if oids[oid] {
			return true
		}
	}
	return false
}

// listed is a relation that the selection or an entry may refer to.
type listed struct {
	client.Table
	OID    uint32
	Wild   bool   // a wildcard or the publication selects it
	Stored bool   // it is a table
	Root   uint32 // the table of which it is a partition, or 0
}

// list returns the relations that have the OIDs or the names of entries, and the selected ones, in the order of their names.
func (s *source) list(ctx context.Context, want selection, entries []*entry) ([]listed, error) {
	var names, schemas []string
	for _, pattern := range want.Tables {
		if name, wild := parsePattern(pattern); wild {
			schemas = append(schemas, name.Schema)
		} else {
			names = append(names, name.Name)
		}
	}
	for _, e := range entries {
		if s.StoresUTF8() || !garbled(e.Source.Name) { // Other encodings lack U+FFFD.
			names = append(names, e.Source.Name)
		}
	}
	slices.Sort(names)
	return catalogObjects[listed](ctx, s, nil, listQuery, oidsOf(entries), slices.Compact(names), schemas, len(want.Tables) == 0)
}

package mirror

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"skein/cmd/skein/internal/pgsource"
)

// firstUserOID is the least OID of an object that is not built in.
const firstUserOID = 16384

// alteredTypeQuery returns an enum or composite type whose values the stream of a slot may print otherwise than the present catalog.
// It takes the slot, the types whose history is unknown, further enums, and the labels whose history is known.
//
// The stream needs no catalog row that a transaction before the slot's catalog_xmin has replaced, and PostgreSQL keeps all others.
// A renamed label thus has an earlier row, from which currtid2 leads to the present one. An added label has none.
// A row takes at least 28 bytes of its block.
// An attribute is unaltered if the command that wrote the row of its type also wrote its own.
const alteredTypeQuery = `
WITH RECURSIVE inside (oid) AS (
	SELECT unnest($2::oid[])
	UNION SELECT used FROM inside JOIN pg_type t USING (oid), LATERAL (
		SELECT refobjid FROM pg_depend WHERE classid = 'pg_type'::regclass AND objid = t.oid AND refclassid = classid
		UNION ALL SELECT f.atttypid FROM pg_attribute f WHERE f.attrelid = t.typrelid AND f.attnum > 0) u (used)
), horizon (age) AS (
	SELECT coalesce((SELECT age(catalog_xmin) FROM pg_replication_slots WHERE slot_name = $1), 2147483647)
), labels (type, address) AS MATERIALIZED (
	SELECT enumtypid, ctid FROM pg_enum WHERE enumtypid = ANY ($3::oid[] || ARRAY(SELECT oid FROM inside))
		AND oid::text <> ALL ($4::text[]) AND age(xmin) BETWEEN 0 AND (SELECT age FROM horizon)
), replaced (address) AS MATERIALIZED (
	SELECT latest FROM (SELECT pg_relation_size('pg_enum') / bytes, bytes / 28 FROM CAST(current_setting('block_size') AS int) bytes) s (blocks, slots),
		generate_series(0, blocks - 1) b, generate_series(1, slots) o, CAST(format('(%s,%s)', b, o) AS tid) address, currtid2('pg_catalog.pg_enum', address) latest
	WHERE latest <> address
)
SELECT format_type(type, NULL) FROM labels WHERE address IN (SELECT address FROM replaced)
UNION ALL SELECT format_type(t.oid, NULL) FROM inside JOIN pg_type t USING (oid) JOIN pg_attribute f ON f.attrelid = t.typrelid AND f.attnum > 0
WHERE age(f.xmin) BETWEEN 0 AND (SELECT age FROM horizon) AND NOT (f.xmin = t.xmin AND f.cmin = t.cmin)
LIMIT 1`

// checkNewTypes fails if a slot's stream may have values from before a change of a type that the old definition does
// not record. That applies to the types of new columns, and to new enum labels.
func (s *source) checkNewTypes(ctx context.Context, slot string, t, old *table) error {
	types, enums, known := []uint32{}, []uint32{}, []string{}
	for _, c := range t.Columns {
		was := old.numbered(c.Number)
		switch {
		case was == nil && c.Base >= firstUserOID:
			types = append(types, c.Type)
		case was != nil && len(c.Labels) > len(was.Labels):
			enums = append(enums, c.Base)
		}
		if was != nil {
			known = slices.AppendSeq(known, maps.Keys(was.Labels))
		}
	}
	if len(types)+len(enums) == 0 {
		return nil
	}
	altered, err := pgsource.Values[string](ctx, s.Conn, alteredTypeQuery, slot, types, enums, known)
	switch {
	case err != nil && transient(err):
		return fmt.Errorf("reading PostgreSQL's catalog: %w", err)
	case err != nil:
		return needsCopy("the history of its types cannot be read: %v", err)
	case len(altered) > 0:
		return needsCopy("the type %s was altered before the mirror had read it", altered[0])
	}
	return nil
}

// sameTypes reports whether the enums and composite types in a table's columns are those of an earlier description.
func (t *table) sameTypes(earlier *table) bool {
	for oid, digest := range t.Fingerprints {
		if t.part(oid) == nil && earlier.Fingerprints[oid] != digest {
			return false
		}
	}
	return true
}

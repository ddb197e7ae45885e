// Package dialect translates syntax that PostgreSQL's grammar lacks into text that the grammar accepts. It reads tokens
// and returns edits. It builds no tree: the grammar stays the only parser, and reports all syntax errors.
//
// Each rewrite has a file of its own, and is one of two kinds:
//
//   - A statement rewrite is listed in openers. It applies to a statement whose first words begin no statement of
//     PostgreSQL.
//   - A clause rewrite is listed in clauses. It applies only to a statement that the grammar has refused, and must not
//     change PostgreSQL's own constructs in it. Each is one pass over a text whose placeholders are already numbered,
//     and to which the earlier rewrites have been applied.
//
// AsOfJoins, BareKeywords and Operator are of neither kind, because the grammar accepts their tokens with another
// meaning.
//
// The package may import only sqllex.
package dialect

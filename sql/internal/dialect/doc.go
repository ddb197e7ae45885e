// Package dialect spells the syntax that PostgreSQL's grammar lacks in a way that the
// grammar accepts. It reads tokens and returns edits. It builds no tree: the grammar
// stays the only parser, and reports all syntax errors.
//
// Each rewrite has a file of its own, and is one of two kinds:
//
//   - A statement rewrite is listed in openers. It applies to a statement that begins with
//     words that begin no statement of PostgreSQL.
//   - A clause rewrite is listed in clauses. It applies only to a statement that the grammar has
//     refused, and must leave alone PostgreSQL's own constructs in it. Each is one pass, in
//     which the placeholders are numbered and the earlier rewrites are made.
//
// AsOfJoins, BareKeywords and Operator are of neither kind, because the grammar accepts their tokens with another meaning.
//
// It may import sqllex only.
package dialect

// Package interleave runs the statements of several sessions in a chosen order, on Skein and on a real
// PostgreSQL, and compares the outcomes.
//
// [Compare] is for a schedule that has one right outcome. It demands the same waits, SQLSTATEs and rows.
//
// [Check] is for any schedule, such as one of [Generate]. It records Skein's history, and searches for an order of
// the same statements in which PostgreSQL gives the same outcomes and final rows. That order must agree with real
// time: a statement that had ended before another was sent stays before it. A statement that has waited may thus
// count as sent later. Skein runs it again on a new snapshot, where PostgreSQL checks only the changed rows again.
//
// A server's own state says whether a statement waits. Timing can change which history Check records, but not
// whether a history is legal.
package interleave

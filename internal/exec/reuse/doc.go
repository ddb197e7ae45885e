// Package reuse lets a repeated query take the partial aggregates of unchanged segments from the query cache.
//
// It applies to a pipeline: a scan, then filters, projections and probes of hash joins, then a partial aggregate. The
// states of that aggregate for one segment are a function of the segment's visible rows, the pipeline's operators and the
// joins' build sides. Their key is a digest of exactly those, so nothing needs invalidation.
//
// The steps are:
//
//  1. The fragment builds its pipeline as usual, and Run.Attach wraps the parts.
//  2. The segments are divided into classes, for which the scan's bounds mean the same. See bounds.go. Before the first
//     read, when the joins have loaded, the cache records that the query asks for those classes.
//  3. The segments of a class that another query has asked for too are taken out of the scan. That may also happen later,
//     when an identical query arrives.
//  4. The usual pipeline reads the other segments.
//  5. The taken segments form trees, whose inner nodes merge the states of their children. Each part returns some roots.
//     A missing node is computed from its children, and a missing leaf by a copy of the pipeline.
//
// A copy of the pipeline shares only the joins' build sides with the original. No runtime filter, cutoff or limit from
// above the aggregate reaches it. If such a filter has thinned a build side, the digest of that side differs too.
//
// See docs/internals/query-cache.md.
package reuse

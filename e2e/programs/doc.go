// Package programs tests that programs written against a release keep working.
//
// The tests take the SQL suites from the release's commit, so an edit of today's suites cannot hide a break.
// The release's own binary gives the expected names, types and text of each result, with the default settings of each protocol.
// testdata/corrected.txt lists the results that may differ.
package programs

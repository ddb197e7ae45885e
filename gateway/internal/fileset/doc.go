// Package fileset turns the paths and options of read_parquet, read_csv, read_json and
// COPY FROM into a planner.FileSet. It lists the files, inspects them, estimates their
// statistics and prunes their parts. The workers read the rows.
package fileset

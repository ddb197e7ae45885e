// Package tpch holds the TPC-H schema and queries, and what a benchmark must
// know about them: the tables in load order and each query's result order.
package tpch

import (
	"embed"
	"fmt"
	"strings"
)

//go:embed schema.sql queries/*.sql
var files embed.FS

// Tables lists the tables in the order they are loaded.
var Tables = []string{"region", "nation", "part", "supplier", "partsupp", "customer", "orders", "lineitem"}

// Count is the number of queries; they are numbered from 1.
const Count = 22

// CreateTables returns the statements that create the schema, one a table.
func CreateTables() []string {
	text, err := files.ReadFile("schema.sql")
	if err != nil {
		return nil // the embedded file is there or the package does not compile
	}
	var statements []string
	for s := range strings.SplitSeq(string(text), ";") {
		if s = strings.TrimSpace(s); s != "" {
			statements = append(statements, s)
		}
	}
	return statements
}

// Partitioned returns a CREATE TABLE statement of this schema with the table cut
// into tablets by the hash of its first column, so that tables joined on their
// leading key are colocated; region and nation stay whole.
func Partitioned(statement string, tablets int) string {
	table, columns, _ := strings.Cut(strings.TrimPrefix(statement, "CREATE TABLE "), " ")
	if tablets <= 1 || table == "region" || table == "nation" {
		return statement
	}
	key, _, _ := strings.Cut(strings.TrimPrefix(columns, "("), " ")
	return fmt.Sprintf("%s PARTITION BY HASH (%s) WITH (tablets = %d)", statement, key, tablets)
}

// CreateTable returns the statement for one table under another name.
func CreateTable(table, name string) (string, error) {
	prefix := "CREATE TABLE " + table + " "
	for _, s := range CreateTables() {
		if rest, ok := strings.CutPrefix(s, prefix); ok {
			return "CREATE TABLE " + name + " " + rest, nil
		}
	}
	return "", fmt.Errorf("no table %q in the TPC-H schema", table)
}

// Query returns the text of query n.
func Query(n int) (string, error) {
	text, err := files.ReadFile(fmt.Sprintf("queries/q%02d.sql", n))
	if err != nil {
		return "", fmt.Errorf("no TPC-H query %d", n)
	}
	return strings.TrimSpace(string(text)), nil
}

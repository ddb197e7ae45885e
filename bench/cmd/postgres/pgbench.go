package main

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"

	"skein/bench/internal/pgdiff"
)

const (
	pgbenchClients  = 8
	pgbenchScale    = 10
	pgbenchAccounts = pgbenchScale * 100_000

	// These are the names of pgbench's built-in scripts.
	transactionScript = "tpcb-like"
	pointReadScript   = "select-only" // the same as -S
)

// pgbench runs that program against a server, and returns its output.
func (o *options) pgbench(ctx context.Context, url string, args ...string) (string, error) {
	bin, err := pgdiff.FindPrograms(o.pgBin)
	if err != nil {
		return "", err
	}
	out, err := exec.CommandContext(ctx, filepath.Join(bin, "pgbench"), append(args, url)...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("pgbench: %w\n%s", err, out)
	}
	return string(out), nil
}

// summary is the result of one run of pgbench.
type summary struct {
	transactions int64
	rate         float64 // per second
}

var (
	summaryLines = regexp.MustCompile(`(?ms)^number of transactions actually processed: ([1-9]\d*).*^tps = ([\d.]+)`)
	// Before version 15, pgbench lacks this line and exits with an error instead.
	failedLine = regexp.MustCompile(`(?m)^number of failed transactions: [1-9]`)
)

// parseSummary reads pgbench's output. It returns an error if a transaction failed or none completed.
func parseSummary(out string) (s summary, err error) {
	if failedLine.MatchString(out) {
		return s, fmt.Errorf("pgbench reports failed transactions:\n%s", out)
	}
	match := summaryLines.FindStringSubmatch(out)
	if match == nil {
		return s, fmt.Errorf("pgbench reports no transactions or no rate:\n%s", out)
	}
	if s.transactions, err = strconv.ParseInt(match[1], 10, 64); err != nil {
		return s, err
	}
	s.rate, err = strconv.ParseFloat(match[2], 64)
	return s, err
}

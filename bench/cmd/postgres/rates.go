package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/jackc/pgx/v5"

	"skein/bench/internal/pgdiff"
	"skein/bench/internal/skeinproc"
)

// workload is a script of pgbench, with the least ratios to PostgreSQL's rate on one node and on three workers.
type workload struct {
	name, script string
	targets      [2]float64
}

var workloads = []workload{
	{"Transaction", transactionScript, [2]float64{0.25, 0.06}},
	{"Point read", pointReadScript, [2]float64{0.5, 0.2}},
}

// rate is a server's median rate, and its median ratio to PostgreSQL's.
type rate struct {
	PerSecond float64 `json:"per second"`
	Ratio     float64 `json:"ratio"`
}

// pgbenchRates compares one node and three workers with PostgreSQL.
func pgbenchRates(ctx context.Context, o *options, s *server) (err error) {
	postgres, err := pgdiff.StartPostgres(ctx, o.pgBin, "fsync=on", "synchronous_commit=on")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, postgres.Stop()) }()
	data, err := os.MkdirTemp(o.scratch, "skein-postgres-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(data)) }()
	cluster, err := skeinproc.StartClusterWithPostgres(ctx, o.skein, data, 3)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.Stop()) }()
	return compareRates(ctx, o, []*bank{
		{name: "PostgreSQL", url: postgres.URL},
		{name: "Skein, one node", url: s.url, workers: []string{s.metrics}},
		{name: "Skein, three workers", url: skeinURL(cluster.Postgres), workers: cluster.WorkerMetrics()},
	})
}

// compareRates takes the first bank as the base of the ratios.
func compareRates(ctx context.Context, o *options, banks []*bank) error {
	for _, b := range banks[1:] { // The load's background work would add entries.
		if err := serialEntries(ctx, b); err != nil {
			return fmt.Errorf("%s: %w", b.name, err)
		}
	}
	for _, b := range banks {
		if err := b.load(ctx, o); err != nil {
			return err
		}
	}
	fmt.Printf("\npgbench, %d clients, scale %d, medians of %d turns of %d s\n", pgbenchClients, pgbenchScale, o.turns, o.seconds)
	rates := map[string]map[string]rate{} // by workload and server
	for _, w := range workloads {
		all, err := takeTurns(ctx, o, w.script, banks...)
		if err != nil {
			return err
		}
		fmt.Printf("%-22s %10s %7s %12s  %s\n", w.name, "per second", "ratio", "log entries", "Target ratio")
		fmt.Printf("%-22s %10.0f\n", banks[0].name, median(all[0].rates))
		rates[w.name] = map[string]rate{banks[0].name: {median(all[0].rates), 1}}
		for i, s := range all[1:] {
			ratio := medianRatio(s.rates, all[0].rates)
			rates[w.name][banks[i+1].name] = rate{median(s.rates), ratio}
			fmt.Printf("%-22s %10.0f %7.3f %12.2f  %v: %s\n", banks[i+1].name, median(s.rates), ratio,
				float64(s.entries)/float64(s.transactions), w.targets[i], verdict(ratio >= w.targets[i]))
		}
		fmt.Println()
	}
	for _, b := range banks {
		if err := b.check(ctx); err != nil {
			return err
		}
	}
	fmt.Println()
	version, err := serverVersion(ctx, banks[0].url)
	if err != nil {
		return err
	}
	o.saved["peers"] = map[string]string{banks[0].name: version}
	o.saved["rates"] = rates
	return nil
}

// serverVersion returns a server's version number, without the name of its package.
func serverVersion(ctx context.Context, url string) (string, error) {
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return "", err
	}
	defer conn.Close(ctx)
	version, _, _ := strings.Cut(conn.PgConn().ParameterStatus("server_version"), " ")
	return version, nil
}

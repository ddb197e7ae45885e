package tablewrite

import (
	"context"
	"time"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/compat"
	"skein/internal/base/usage"
)

// usagePatience bounds how long the record of a statement waits for the report on a broken upload.
const usagePatience = 2 * time.Second

// uploadUsage adds what a worker has used for an upload to the Meter of the statement.
type uploadUsage struct {
	statement context.Context // has the caller and the Meter, and never ends; nil before the start
	txn       string
	counted   bool
	memory    int64
}

// count adds the worker's report, unless it has been added.
func (u *uploadUsage) count(report *pb.Usage) {
	if u.counted {
		return
	}
	used := flightproto.DecodeUsage(report)
	u.counted, u.memory = true, used.Memory
	usage.From(u.statement).Add(used)
}

// countMemory adds up the peaks of some finished uploads, which have run at the same time.
func (all uploads) countMemory() {
	var sum int64
	for _, u := range all {
		if u.usage.counted {
			sum += u.usage.memory
			usage.From(u.usage.statement).Add(usage.Totals{Memory: sum})
		}
	}
}

// collectUsage asks in the background for the report on an upload that has ended without one.
func (u *upload) collectUsage() {
	own, addr, cfg := u.usage, u.addr, u.writer.cfg
	meter := usage.From(own.statement)
	if own.counted || meter == nil || !cfg.Cluster.Current().Meta.Compatibility.Open(compat.StatementUsage) {
		return
	}
	u.usage.counted = true
	arrived := meter.Expect(usagePatience)
	cfg.Background.Go(func() {
		defer arrived()
		report, err := own.ask(cfg, addr)
		if err != nil {
			cfg.Logger.Debug("a worker did not tell what a write has used", "txn", own.txn, "worker", addr, "err", err)
		}
		own.count(report)
	})
}

func (u *uploadUsage) ask(cfg *Config, addr string) (*pb.Usage, error) {
	ctx, cancel := context.WithTimeout(u.statement, usagePatience)
	defer cancel()
	envelope, err := cfg.Cluster.Signer.Sign(ctx, u.txn)
	if err != nil {
		return nil, err
	}
	conn, err := cfg.Cluster.Workers().Conn(addr)
	if err != nil {
		return nil, err
	}
	progress, err := conn.FullProgress(ctx, u.txn, envelope)
	return progress.GetUsage(), err
}

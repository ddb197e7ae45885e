package mirror

import (
	"context"
	"errors"
	"strings"
	"testing"

	"skein/e2e/internal/scratchpg"
)

// startStandby starts a physical standby. Later mirrors get the addresses of both servers, the standby's first.
func (p *pair) startStandby() *postgres {
	s := &postgres{scratchpg.Plan(p.t), p.t}
	s.Run("pg_basebackup", "-d", p.URL(), "-D", "data", "--write-recovery-conf", "--create-slot", "--slot=standby", "--checkpoint=fast", "--no-sync")
	s.Start()
	s.sql("ALTER SYSTEM SET hot_standby_feedback = on", "ALTER SYSTEM SET wal_receiver_status_interval = 1", "SELECT pg_reload_conf()")
	p.await("SELECT xmin IS NOT NULL FROM pg_replication_slots WHERE slot_name = 'standby'", "t")
	p.source = strings.Replace(p.URL(), "@", "@127.0.0.1:"+s.Port+",", 1)
	return s
}

// syncSlot waits until a standby has a copy of the mirror's slot that outlasts a promotion.
func (p *pair) syncSlot(s *postgres) {
	p.t.Helper()
	p.await("SELECT failover FROM pg_replication_slots WHERE slot_name = 'skein_mirror_main'", "t")
	// The standby keeps its copy only if the slot is as far as the standby, so nothing writes meanwhile.
	p.eventually("the standby's slot", func(context.Context) error {
		p.sql("SELECT pg_log_standby_snapshot()")
		p.awaitReplay(s)
		if len(s.sql("SELECT pg_sync_replication_slots()", "SELECT 1 FROM pg_replication_slots WHERE synced AND NOT temporary")) == 0 {
			return errors.New("it is not ready")
		}
		return nil
	})
}

func (p *postgres) awaitReplay(s *postgres) {
	s.await("SELECT pg_last_wal_replay_lsn() >= '"+p.sql("SELECT pg_current_wal_flush_lsn()")[0]+"'", "t")
}

func (p *pair) promote(s *postgres) {
	s.Run("pg_ctl", "-D", "data", "promote")
	p.postgres = s
}

func TestFailover(t *testing.T) {
	needVersion(t, 17)
	for _, mode := range []string{"fast", "immediate"} {
		t.Run(mode, func(t *testing.T) {
			const write = "INSERT INTO log VALUES (1); UPDATE t SET n = n + 1"
			p := startPair(t, oneTable, "CREATE TABLE log (n int); ALTER TABLE log REPLICA IDENTITY FULL")
			s := p.startStandby()
			p.sql("ALTER SYSTEM SET synchronized_standby_slots = 'standby'", "SELECT pg_reload_conf()")
			m := p.follow("--tables", "t,log")
			p.syncSlot(s)
			p.sql(write) // The standby's slot will send this again.
			p.same("t", "log")
			p.sql(write)
			p.Stop(mode)
			p.promote(s)
			p.sql(write)
			p.same("t", "log")
			expectCopies(t, afterStart(m), "")
			m.Stop()
			p.sql(write)
			m = p.follow("--tables", "t,log")
			p.same("t", "log")
			expectCopies(t, m.Stderr.String(), "")
			p.verify(0, nil, `"t": equal`, `"log": equal`)
		})
	}
}

func TestFailoverThatLosesTransactions(t *testing.T) {
	needVersion(t, 17)
	p := startPair(t, oneTable)
	s := p.startStandby()
	m := p.follow("--tables", "t")
	p.syncSlot(s)
	s.Stop("fast")
	p.sql("INSERT INTO t VALUES (3, 3)")
	p.same("t")
	p.Crash()
	s.Start()
	p.promote(s)
	m.AwaitRefusal("--recopy")
	p.sql("INSERT INTO t VALUES (4, 4)", filler)
	p.launch("--tables", "t").AwaitRefusal("--recopy")
	p.follow("--tables", "t", "--recopy")
	p.same("t")
}

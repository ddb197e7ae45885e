package system

import "strings"

func connectionsOf(s *State) []Connection {
	if s.Connections == nil {
		return nil
	}
	return s.Connections()
}

func fillDatabaseStatistics(s *State, r *rows) {
	r.row().set("datid", DatabaseOIDFor(s.PostgreSQL)).set("numbackends", len(connectionsOf(s))).
		set("xact_commit", s.Ended.Commits).set("xact_rollback", s.Ended.Rollbacks).set("stats_reset", unlessZero(s.Ended.Since)).
		set("checksum_failures", healthChecker{s}.countDamaged())
}

// fillBackgroundWriter fills pg_stat_bgwriter. Skein has neither checkpoints nor shared buffers, so all counts are 0.
func fillBackgroundWriter(s *State, r *rows) {
	r.row().set("checkpoint_write_time", 0.0).set("checkpoint_sync_time", 0.0).set("stats_reset", unlessZero(s.Ended.Since))
}

// fillRecoveryConflicts fills pg_stat_database_conflicts. Only a standby has such conflicts.
func fillRecoveryConflicts(s *State, r *rows) {
	r.row().set("datid", DatabaseOIDFor(s.PostgreSQL))
}

// fillTLSStatus fills pg_stat_ssl. As in PostgreSQL, it omits the connections whose details the reader may not see.
func fillTLSStatus(s *State, r *rows) {
	for _, c := range connectionsOf(s) {
		if c.Started.IsZero() {
			continue
		}
		if r.row().set("pid", c.PID).set("ssl", c.TLSVersion != ""); c.TLSVersion != "" {
			r.set("version", c.TLSVersion).set("cipher", c.Cipher).set("bits", keyBits(c.Cipher))
		}
	}
}

// keyBits returns the key length of a cipher suite. Those that Go enables have AES or ChaCha20.
func keyBits(cipher string) int {
	if strings.Contains(cipher, "AES_128") {
		return 128
	}
	return 256
}

// fillGSSStatus fills pg_stat_gssapi. No connection uses GSSAPI.
func fillGSSStatus(s *State, r *rows) {
	for _, c := range connectionsOf(s) {
		if !c.Started.IsZero() {
			r.row().set("pid", c.PID)
		}
	}
}

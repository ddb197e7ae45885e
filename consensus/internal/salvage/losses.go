package salvage

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"skein/catalog"
	"skein/internal/base/hlc"
	"skein/storage"
)

// losses returns the sentences that tell the operator what the new directory lacks, and what to do.
func (s *salvage) losses() []string {
	lines := s.lostCommits()
	for _, id := range s.lost {
		lines = append(lines, "lost: all rows of "+s.describe(id))
	}
	if len(s.lost) > 0 {
		lines = append(lines, "A lost tablet without other replicas fails with XX001. Drop its table, and restore that from a backup.",
			"The other tables of a transaction that was committing on it can fail too, until you also run VACUUM on the dropped table.")
	}
	if s.hasPeers() {
		lines = append(lines, "If the other workers have these tablets, do not salvage. Start this worker, and it rebuilds itself without a loss.")
	}
	if s.metadata.Sweep.InUse() {
		lines = append(lines, "The sweep of the bucket will be suspended. When you have checked the data, CALL skein.resume_sweep().")
	}
	if s.mustNotVote() {
		lines = append(lines, "This is a worker of a cluster, and it cannot rejoin with the salvaged data. "+
			"To use that data, run skein admin recover with all other workers in --lost.")
	}
	return lines
}

func (s *salvage) lostCommits() []string {
	nothing := "No acknowledged write is lost."
	if len(s.lost) > 0 {
		nothing = "No acknowledged write is lost, except in these tablets and in the transactions that were committing on them:"
	}
	switch {
	case !s.logsReset && s.unverified:
		return []string{"The Raft logs are kept. No loss was found, but without the sync record their last writes cannot be verified."}
	case !s.logsReset:
		return []string{"The Raft logs are whole, and the next start replays them. " + nothing}
	case s.store.Complete && !s.hasPeers():
		return []string{"The Raft logs are given up, but the node was stopped cleanly and its store is whole. " + nothing}
	}
	lines := append([]string{"The Raft logs are given up, and only the store is kept."}, s.store.Losses...)
	switch {
	case s.hasPeers() || storage.Replaying(filepath.Join(s.from, "store")):
		lines = append(lines, "lost: the writes that each tablet had not applied yet. The node was replaying its logs or following "+
			"other workers, so its tablets may be at different moments, and the last transactions may be present only in part.")
	case s.store.LastCommit == 0:
		lines = append(lines, "lost: all rows, if there were any, because the store has no commit")
	default:
		last := hlc.TimeOf(s.store.LastCommit).UTC().Format("2006-01-02 15:04:05.000000 MST")
		lines = append(lines, "lost: any write that was acknowledged after "+last+", the time of the last commit in the store",
			"Each transaction is present in full or not at all.")
	}
	return append(lines, "A backup or an archive may have later rows. Keep it, and write new backups to another location.")
}

func (s *salvage) describe(id catalog.TabletID) string {
	if table := s.metadata.TableOf(id); table != nil {
		return fmt.Sprintf("tablet %d of %s", id, table.QualifiedName())
	}
	return fmt.Sprintf("tablet %d, whose table skein.tablets names after the start", id)
}

func printLines(out io.Writer, lines ...string) error {
	_, err := io.WriteString(out, strings.Join(lines, "\n")+"\n")
	return err
}

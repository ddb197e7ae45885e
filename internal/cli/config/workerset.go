package config

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
)

const (
	// ordinalMark stands for a worker's ordinal in the settings of a set.
	ordinalMark = "{ordinal}"
	// MaxSetSize bounds the workers of a set.
	MaxSetSize = 1000
)

// WorkerSet holds the settings of workers that differ only by their ordinal, and manage their own membership.
type WorkerSet struct {
	// Ordinal is a number from 0 on, or a name that ends in a hyphen and that number. It is "" outside a set.
	Ordinal        string `koanf:"ordinal"`
	SetSize        int    `koanf:"set_size"`
	KubernetesNode string `koanf:"kubernetes_node"` // the node whose label has the zone

	// Number is the ordinal as a number. RaftPattern and FlightPattern are raft and advertise as they were given. They are no settings.
	Number        int    `koanf:"-"`
	RaftPattern   string `koanf:"-"`
	FlightPattern string `koanf:"-"`
}

// InSet reports whether the worker is one of a set.
func (s *WorkerSet) InSet() bool { return s.Ordinal != "" }

// RaftOf is the Raft address of the worker with an ordinal.
func (s *WorkerSet) RaftOf(ordinal int) string { return withOrdinal(s.RaftPattern, ordinal) }

// FlightOf is the Flight address of the worker with an ordinal.
func (s *WorkerSet) FlightOf(ordinal int) string { return withOrdinal(s.FlightPattern, ordinal) }

func withOrdinal(pattern string, ordinal int) string {
	return strings.ReplaceAll(pattern, ordinalMark, strconv.Itoa(ordinal))
}

// FirstUsers holds the settings of the users that a worker creates.
type FirstUsers struct {
	FirstUser          string `koanf:"first_user"` // a superuser
	FirstPasswordFile  string `koanf:"first_password_file"`
	BackupUser         string `koanf:"backup_user"` // a member of pg_backup
	BackupPasswordFile string `koanf:"backup_password_file"`
}

func (u *FirstUsers) validate() error {
	switch {
	case (u.FirstUser == "") != (u.FirstPasswordFile == ""):
		return errors.New("first_user and first_password_file must be given together")
	case (u.BackupUser == "") != (u.BackupPasswordFile == ""):
		return errors.New("backup_user and backup_password_file must be given together")
	case u.BackupUser != "" && (u.FirstUser == "" || u.FirstUser == u.BackupUser):
		return errors.New("backup_user needs first_user, with another name")
	}
	return nil
}

func workerSetFlags(fs *pflag.FlagSet) {
	fs.String("ordinal", "", "place in a set of workers that join by themselves: a number from 0, or a name that ends in -NUMBER; it replaces "+ordinalMark+" in addresses")
	fs.Int("set-size", 0, "number of workers in the set")
	fs.String("kubernetes-node", "", "Kubernetes node whose label topology.kubernetes.io/zone is the zone, if that is empty")
	fs.String("first-user", "", "superuser to create while the cluster has none")
	fs.String("first-password-file", "", "file with that user's password")
	fs.String("backup-user", "", "member of pg_backup to create if it is missing")
	fs.String("backup-password-file", "", "file with that user's password")
}

// takeOrdinal checks the settings of a set, and puts the ordinal into the worker's own.
func (w *Worker) takeOrdinal() error {
	if !w.InSet() {
		if w.SetSize != 0 || w.KubernetesNode != "" || strings.Contains(w.Raft+w.Advertise, ordinalMark) {
			return errors.New("ordinal is missing; set_size, kubernetes_node and " + ordinalMark + " need it")
		}
		return nil
	}
	n, err := strconv.ParseUint(w.Ordinal[strings.LastIndexByte(w.Ordinal, '-')+1:], 10, 32)
	switch {
	case err != nil || n >= MaxSetSize || w.Ordinal[0] == '-':
		return fmt.Errorf("ordinal is %q; give a number below %d, or a name that ends in one, such as skein-2", w.Ordinal, MaxSetSize)
	case w.SetSize < 1 || w.SetSize > MaxSetSize:
		return fmt.Errorf("set_size is %d; with ordinal give the number of workers, from 1 to %d", w.SetSize, MaxSetSize)
	case w.NodeID != 0 || len(w.Members) > 0:
		return errors.New("ordinal contradicts node_id and members; the cluster assigns the ids of a set")
	case !strings.Contains(w.Raft, ordinalMark) || !strings.Contains(w.Advertise, ordinalMark):
		return errors.New("with ordinal, raft and advertise must contain " + ordinalMark + ", as in skein-" + ordinalMark + ".skein:31501")
	}
	w.Number, w.RaftPattern, w.FlightPattern = int(n), w.Raft, w.Advertise
	for _, setting := range []*string{&w.Raft, &w.Advertise, &w.RaftListen, &w.Flight, &w.HTTP, &w.Data} {
		*setting = withOrdinal(*setting, w.Number)
	}
	return nil
}

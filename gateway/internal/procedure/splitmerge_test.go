package procedure

import (
	"testing"

	"skein/consensus"
	"skein/sqlstate"
)

func TestWaitForAForgottenJobEnds(t *testing.T) {
	begun := consensus.TableReply{Version: 5, Job: &consensus.Job{ID: 1}}
	if over, err := jobEnded(&consensus.MetaSnapshot{Version: 4}, begun); over || err != nil {
		t.Errorf("metadata from before the job: %v, %v", over, err)
	}
	if over, err := jobEnded(&consensus.MetaSnapshot{Version: 900}, begun); !over || sqlstate.CodeOf(err) != sqlstate.UndefinedObject {
		t.Errorf("metadata that has forgotten the job: %v, %v", over, err)
	}
}

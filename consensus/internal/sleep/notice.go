package sleep

import (
	"cmp"
	"encoding/binary"
	"errors"
)

// Kind is the type of a Notice.
type Kind byte

const (
	// Sleep tells a follower that its leader has gone to sleep.
	Sleep Kind = iota + 1
	// Wake asks a member to wake. Its Leader is the member that should lead, or 0 if the receiver is
	// to choose one.
	Wake
	// Awake tells a member that its group is awake. The member wakes, and leaves any election to others or to a timeout.
	Awake
	// Probe tells a member where the sender sleeps, and asks for a Reply.
	Probe
	// Reply answers a Probe. A replica that is awake answers with Awake instead.
	Reply
)

// Position is the Raft state in which a replica sleeps. Its log ends at Index, and is committed and applied.
type Position struct {
	Term, Index uint64
	// Leader is the term's leader. After a restart it is the replica's vote, which may be 0 or a candidate that lost.
	Leader uint64
}

// Compare orders two positions of one group by their age.
func (p Position) Compare(other Position) int {
	return cmp.Or(cmp.Compare(p.Term, other.Term), cmp.Compare(p.Index, other.Index))
}

// Notice is a message between two replicas of a group, outside Raft.
type Notice struct {
	Kind            Kind
	Group, From, To uint64
	Position
}

func (n *Notice) numbers() [6]*uint64 {
	return [...]*uint64{&n.Group, &n.From, &n.To, &n.Term, &n.Index, &n.Leader}
}

const (
	frameFormat = 1
	noticeBytes = 1 + 6*8
)

// frame is what one node sends to another. Each frame counts as a heartbeat.
//
//	format, 1 byte | hears, 1 byte | for each notice: kind, 1 byte | its six numbers, 8 bytes big-endian each
type frame struct {
	hears   bool // the sender has lately had a frame from the receiver, and is not withdrawn
	notices []Notice
}

func (f frame) encode() []byte {
	b := append(make([]byte, 0, 2+noticeBytes*len(f.notices)), frameFormat, 0)
	if f.hears {
		b[1] = 1
	}
	for i := range f.notices {
		b = append(b, byte(f.notices[i].Kind))
		for _, number := range f.notices[i].numbers() {
			b = binary.BigEndian.AppendUint64(b, *number)
		}
	}
	return b
}

var errMalformed = errors.New("a frame of notices is malformed, or of a later release")

func decodeFrame(b []byte) (frame, error) {
	if len(b) < 2 || b[0] != frameFormat || b[1] > 1 || (len(b)-2)%noticeBytes != 0 {
		return frame{}, errMalformed
	}
	f := frame{hears: b[1] == 1, notices: make([]Notice, len(b)/noticeBytes)}
	for i := range f.notices {
		n, encoded := &f.notices[i], b[2+i*noticeBytes:]
		n.Kind = Kind(encoded[0])
		if n.Kind < Sleep || n.Kind > Reply {
			return frame{}, errMalformed
		}
		for k, number := range n.numbers() {
			*number = binary.BigEndian.Uint64(encoded[1+8*k:])
		}
	}
	return f, nil
}

package worker

import (
	"context"
	"errors"
	"slices"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/storage"
)

// namedWriteIDLength is the length of a named write's transaction id. That of an explicit transaction is longer.
const namedWriteIDLength = 32

var errNoRecordAnswer = errors.New("the primary's worker does not tell the participants of a commit, which needs release 0.7")

// followCommit returns the timestamp at which a prepared tablet follows its primary's commit, or 0 if the tablet has no part
// in that commit.
//
// A commit lies above the floors of all its participants. A lower one has one of two causes, which only the primary's
// commit record can tell apart:
//
//   - A client has sent the attempt of a named write again, and its generated keys have led to this tablet instead. The
//     record does not list the tablet, or is gone. The rows would be stored twice.
//   - A gateway of release 0.6 or earlier has ignored this tablet's clock for being too far ahead. The record lists the
//     tablet. Reads up to the floor have gone without the rows, so they commit directly above it.
func (r *resolver) followCommit(ctx context.Context, tablet catalog.TabletID, t storage.InDoubt, timestamp uint64) (uint64, error) {
	if timestamp > t.Floor {
		return timestamp, nil
	}
	listed, err := r.isParticipant(ctx, tablet, t)
	// A gateway ignored only clocks that were far ahead, so a repeated named write need not wait for the primary's upgrade.
	looksRepeated := len(t.Txn) <= namedWriteIDLength && t.Floor < hlc.Add(timestamp, hlc.DefaultMaxAhead/2)
	if errors.Is(err, errNoRecordAnswer) && looksRepeated {
		return 0, nil
	}
	if err != nil || !listed {
		return 0, err
	}
	r.service.log.Warn("a transaction has committed below the timestamp for which a tablet was prepared, so that tablet commits it later",
		"txn", t.Txn, "tablet", tablet, "primary", t.Primary)
	return t.Floor + 1, nil
}

// isParticipant reports whether the commit record of a transaction lists a tablet. The meta group has the record if it is
// the primary, or if the primary was dropped.
func (r *resolver) isParticipant(ctx context.Context, tablet catalog.TabletID, t storage.InDoubt) (bool, error) {
	metadata, err := r.service.latestMetadata(ctx)
	if err != nil {
		return false, err
	}
	if at := slices.IndexFunc(metadata.CommitRecords, func(c metastore.CommitRecord) bool { return c.Txn == t.Txn }); at >= 0 {
		return listsTablet(metadata, metadata.CommitRecords[at].Participants, tablet), nil
	}
	primary := metadata.Follow(t.Primary)
	if len(primary) == 0 {
		return false, nil
	}
	response, err := r.service.send(ctx, &pb.TransactRequest{
		Step: pb.TransactRequest_RESOLVE, TransactionId: t.Txn, TabletId: uint64(primary[0]), Since: r.service.node.Clock().Now(),
		Participants: []uint64{uint64(tablet)},
	})
	if err == nil && len(response.GetInDoubt()) == 0 {
		err = errNoRecordAnswer
	}
	return slices.Contains(response.GetInDoubt(), t.Txn), err
}

// awaitedOn answers the question of isParticipant on the primary, after the RESOLVE has been applied. It returns the
// transaction's id if its commit record lists the tablet that asks, and an empty id if not. Release 0.6 neither asks nor answers.
func (s *writeService) awaitedOn(request *pb.TransactRequest) []string {
	if request.GetStep() != pb.TransactRequest_RESOLVE || len(request.GetParticipants()) != 1 {
		return nil
	}
	tablet, _ := s.node.Tablet(catalog.TabletID(request.GetTabletId()))
	stored, ok := tablet.(realTablet)
	if !ok {
		return nil
	}
	asker := catalog.TabletID(request.GetParticipants()[0])
	for _, record := range stored.CommitRecords() {
		if record.Txn == request.GetTransactionId() && listsTablet(s.node.Metadata(), record.Participants, asker) {
			return []string{record.Txn}
		}
	}
	return []string{""}
}

// listsTablet reports whether a tablet is one of some participants, or has taken the place of one.
func listsTablet(metadata *metastore.MetaSnapshot, participants []catalog.TabletID, tablet catalog.TabletID) bool {
	return slices.ContainsFunc(participants, func(id catalog.TabletID) bool {
		return id == tablet || slices.Contains(metadata.Follow(id), tablet)
	})
}

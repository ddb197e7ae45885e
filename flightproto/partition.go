package flightproto

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"

	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/sqlstate"
)

// PartitionTicket is ClientTicket for an exchange that any replica can produce again. The partition is encrypted,
// because a plan shows policies and the definitions of views. A nil partition gives a plain ClientTicket.
func (a *Authority) PartitionTicket(t *pb.Ticket, c Claims, partition *pb.Partition) ([]byte, error) {
	t.Partition = nil
	if ticket, err := a.ClientTicket(t, c); err != nil || partition == nil {
		return ticket, err
	}
	plain, err := wire.Encode(partition, wire.MaxMessageBytes)
	if err != nil {
		return nil, err
	}
	aead, err := a.partitionCipher(t)
	if err != nil {
		return nil, err
	}
	t.Partition = aead.Seal(nil, nil, plain, nil)
	return wire.Encode(t, wire.MaxTicketBytes)
}

// OpenPartition verifies a ticket and decrypts its partition. Unlike VerifyTicket, it refuses a ticket as soon as that
// has expired, because no lease on a worker does.
func (a *Authority) OpenPartition(t *pb.Ticket) (*pb.Partition, *Claims, error) {
	claims, err := a.VerifyTicket(t)
	if err != nil {
		return nil, nil, err
	}
	if a.now().After(claims.Expires) {
		return nil, nil, sqlstate.New(sqlstate.QueryCanceled, "the ticket of query %s has expired", t.GetQueryId()).
			WithHint("Run the statement again.")
	}
	aead, err := a.partitionCipher(t)
	if err != nil {
		return nil, nil, err
	}
	plain, err := aead.Open(nil, nil, t.GetPartition(), nil)
	if err != nil {
		return nil, nil, sqlstate.New(sqlstate.InvalidAuthorization, "the ticket's partition does not belong to its authorization").
			WithHint("Send the ticket as it came in the FlightInfo.")
	}
	partition := &pb.Partition{}
	return partition, claims, wire.Decode(plain, partition, wire.MaxTicketBytes)
}

// partitionCipher derives a key from a ticket's valid authorization, so that no other ticket can carry its partition.
// No signed message begins with the label.
func (a *Authority) partitionCipher(t *pb.Ticket) (cipher.AEAD, error) {
	secret, err := a.secret(binary.LittleEndian.Uint64(t.GetAuthorization()[1:]))
	if err != nil {
		return nil, err
	}
	key := hmac.New(sha256.New, secret)
	key.Write([]byte("skein partition"))
	key.Write(t.GetAuthorization())
	block, err := aes.NewCipher(key.Sum(nil))
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

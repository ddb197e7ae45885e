package consume

import (
	"encoding/base64"
	"flag"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
	"skein/internal/base/sqllex"
	"skein/internal/testing/testtier"
)

var fixtureFile = flag.String("write-fixture", "", "a .tar.gz file, into which TestStoredOffsets writes the data directory of a consumer")

// The consumer of release 0.6 has stored two rows, a rejected record, and the first half of a key change.
func TestStoredOffsets(t *testing.T) {
	r := start(t, 2, toastTable)
	change := r.keyChange(1, 2, toastField)
	r.produce(r.event("c", 1, `"body":"moved"`), r.event("c", 4, `"body":"kept"`), &kgo.Record{Value: []byte("not JSON")}, change[0], change[1])
	const stored = "SELECT partition, next_offset, rejected, format FROM skein_offsets_t ORDER BY 1"
	if *fixtureFile != "" {
		r.consume("--debezium")
		r.await(stored, "0,2,1,1", "1,3,0,1")
		r.writeFixture()
		return
	}
	r.server.Stop()
	r.data = harness.Unpack(t, "0d0e464-consumer", "dev")
	r.startSkein()
	harness.Until(t, r.skein, stored, "0,2,1,1", "1,3,0,1")
	r.adoptTopic()

	r.sql("UPDATE t SET body = 'not read again'")
	r.produce(change[2])
	r.consume("--debezium")
	r.await("SELECT * FROM t ORDER BY id", "2,moved", "4,not read again")
	r.await(stored, "0,3,1,1", "1,3,0,1")
	harness.ExpectRows(t, r.skein, "SELECT partition, record_offset FROM t_rejects", "0,1")
}

// adoptTopic gives the stored offsets the id of this Kafka's topic, which is random.
func (r *rig) adoptTopic() {
	state, err := r.admin.ListTopics(harness.Context(r.t), topic)
	harness.NoError(r.t, err)
	id := state[topic].ID
	r.sql("UPDATE skein_offsets_t SET topic_id = " + sqllex.QuoteString(base64.RawURLEncoding.EncodeToString(id[:])))
}

func (r *rig) writeFixture() {
	r.consumer.Stop()
	r.server.Stop()
	pack := exec.Command("tar", "--sparse", "--owner=0", "--group=0", "--numeric-owner", "--transform=s,^[^/]*,dev,",
		"-czf", *fixtureFile, "-C", filepath.Dir(r.data), filepath.Base(r.data))
	if out, err := pack.CombinedOutput(); err != nil {
		r.t.Fatalf("%v: %s", err, out)
	}
}

// The consumers of both releases continue from each other's offsets, on a server of either release.
func TestLastRelease(t *testing.T) {
	testtier.Long(t)
	r := start(t, 1)
	release := harness.BuildRelease(t, harness.LastRelease)
	r.data = t.TempDir()
	for _, server := range []string{release, harness.Binary} {
		r.server.Stop()
		r.server = harness.StartDevProgram(t, server, r.data, "--flight", r.addr)
		r.skein = harness.Dial(t, r.addr)
		for _, consumer := range []string{release, harness.Binary} {
			r.sendIDs(10)
			r.consumer = harness.StartProgram(t, consumer, r.arguments("--create")...)
			r.awaitIDs()
			r.consumer.Stop()
		}
	}
	r.sql("CALL skein.finalize_upgrade()")
	r.catchUp()
}

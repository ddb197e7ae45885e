// Package kafkatest runs Apache Kafka's broker and tools for tests and benchmarks. It needs Java 25.
//
// A broker is its own KRaft controller, and listens only on the loopback interface.
package kafkatest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const startTimeout = 2 * time.Minute

// Broker is a Kafka cluster of one process. It keeps its addresses and its data across restarts.
type Broker struct {
	Address       string // without TLS or a login
	SecureAddress string // with TLS and SCRAM
	CA            string // the file of the authority that has signed the broker's certificate

	jars   Jars
	dir    string
	cmd    *exec.Cmd
	exited chan struct{}
}

// Start creates a cluster in an empty folder, and waits until it serves. The caller ends it with Kill.
func Start(ctx context.Context, jars Jars, dir string) (*Broker, error) {
	b := &Broker{jars: jars, dir: dir}
	if err := b.configure(); err != nil {
		return nil, err
	}
	clusterID := rand.Text()[:21] + "A" // 16 bytes in base64
	if _, err := jars.RunTool(ctx, "kafka-storage.sh", "format", "--cluster-id", clusterID, "--config", b.configFile()); err != nil {
		return nil, err
	}
	if err := b.Restart(ctx); err != nil {
		return nil, err
	}
	return b, nil
}

// Restart starts a broker that does not run, and waits until it serves.
func (b *Broker) Restart(ctx context.Context) error {
	log, err := os.OpenFile(b.logFile(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // Only the broker writes to it.
	// The compression libraries unpack themselves into the temporary folder, where a kill leaves them.
	cmd := exec.Command("java", append([]string{"-Djava.io.tmpdir=" + b.dir}, b.jars.javaArguments("kafka.Kafka", b.configFile())...)...)
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	b.cmd, b.exited = cmd, exited
	go func() {
		_ = cmd.Wait() // The log has the reason.
		close(exited)
	}()
	if err := b.awaitReady(ctx); err != nil {
		b.Kill()
		return fmt.Errorf("starting Kafka: %w\n%s", err, b.Log())
	}
	return nil
}

func (b *Broker) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Address))
	if err != nil {
		return err
	}
	defer client.Close()
	for client.Ping(ctx) != nil {
		select {
		case <-b.exited:
			return errors.New("the broker has ended")
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(100 * time.Millisecond):
		}
	}
	return nil
}

// Kill ends the broker without a shutdown, and waits.
func (b *Broker) Kill() {
	_ = b.cmd.Process.Kill() // It may have ended already.
	<-b.exited
}

// Log returns the warnings and errors of all runs of the broker.
func (b *Broker) Log() string {
	text, err := os.ReadFile(b.logFile())
	if err != nil {
		return err.Error()
	}
	return string(text)
}

func (b *Broker) logFile() string    { return filepath.Join(b.dir, "broker.log") }
func (b *Broker) configFile() string { return filepath.Join(b.dir, "server.properties") }

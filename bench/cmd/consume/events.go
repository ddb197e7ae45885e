package main

import (
	"bufio"
	"errors"
	"math/rand/v2"
	"os"
	"strconv"
	"time"
)

const createEvents = `CREATE TABLE events (id bigint, shard int, at timestamptz, tenant int, kind text, url text, ms double precision)`

var (
	kinds      = []string{"view", "click", "search", "cart", "order"}
	firstEvent = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
)

// event returns the JSON of the event with an id. Its field shard is its partition.
// It avoids fmt, because the producer shares the cores with what is measured.
func event(id, partitions int) []byte {
	random := rand.NewPCG(1, uint64(id))
	b := make([]byte, 0, 144)
	b = strconv.AppendInt(append(b, `{"id":`...), int64(id), 10)
	b = strconv.AppendInt(append(b, `,"shard":`...), int64(id%partitions), 10)
	b = firstEvent.Add(time.Duration(id)*time.Millisecond).AppendFormat(append(b, `,"at":"`...), time.RFC3339Nano)
	b = strconv.AppendUint(append(b, `","tenant":`...), random.Uint64()%1000, 10)
	b = append(append(b, `,"kind":"`...), kinds[random.Uint64()%uint64(len(kinds))]...)
	b = strconv.AppendUint(append(b, `","url":"/products/`...), random.Uint64()%100_000, 10)
	b = strconv.AppendUint(append(b, `","ms":`...), random.Uint64()%2000, 10)
	b = strconv.AppendUint(append(b, '.'), random.Uint64()%10, 10)
	return append(b, '}')
}

// writeEvents writes the first events as JSON lines.
func writeEvents(path string, rows, partitions int) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(file, 1<<20)
	for id := range rows {
		_, _ = w.Write(append(event(id, partitions), '\n')) // Flush reports the error.
	}
	return errors.Join(w.Flush(), file.Close())
}

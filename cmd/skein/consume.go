package main

import (
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"skein/cmd/skein/internal/consume"
	"skein/cmd/skein/internal/records"
	"skein/internal/cli/client"
)

// consumeFlags are the flags of `skein consume`.
type consumeFlags struct {
	consume.Options
	addr, table, seek string
	retryRejects      bool
	kafka             kafkaFlags
	registry          registryFlags
}

func newConsume() *cobra.Command {
	var c consumeFlags
	cmd := &cobra.Command{
		Use:   "consume --brokers HOST:PORT,... --topic TOPIC --table TABLE",
		Short: "Store the records of a Kafka topic in a table, exactly once",
		Long: "Appends or upserts the records of a topic until it is stopped. Offsets commit together with the rows,\n" +
			"so the same command continues after a stop or a crash. Several copies share the partitions.\n" +
			"Records that do not fit go to the table TABLE_rejects.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.complete(cmd); err != nil {
				return err
			}
			if cmd.Flags().Changed("seek") {
				return consume.Seek(cmd.Context(), c.Options, c.seek)
			}
			if c.retryRejects {
				return consume.RetryRejects(cmd.Context(), c.Options)
			}
			return consume.Run(cmd.Context(), c.Options)
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringSliceVar(&c.Topic.Brokers, "brokers", nil, "Kafka brokers to connect to first, as host:port, separated by commas")
	f.StringVar(&c.Topic.Name, "topic", "", "topic to read")
	f.StringVar(&c.table, "table", "", "table to write, as name or schema.name")
	f.BoolVar(&c.Create, "create", false, "create a missing table, with columns inferred from the first records")
	f.StringSliceVar(&c.PrimaryKey, "primary-key", nil, "primary key of the table that --create makes")
	f.StringVar(&c.SortKey, "sort-key", "", "sort key of the table that --create makes, such as tenant,ts")
	f.BoolVar(&c.AddColumns, "add-columns", false, "add a column for each new field, instead of reporting it")
	addRecordFlags(f, &c.Records)
	f.StringVar(&c.seek, "seek", "", "store these offsets and exit: earliest, latest, stored, a time, or PARTITION=OFFSET,...")
	f.BoolVar(&c.retryRejects, "retry-rejects", false, "apply the records of TABLE_rejects again, remove those that fit, and exit")
	cmd.MarkFlagsMutuallyExclusive("seek", "retry-rejects")
	f.StringVar(&c.Group, "group", "", "consumer group; by default skein.SCHEMA.TABLE")
	f.DurationVar(&c.SessionTimeout, "session-timeout", 10*time.Second, "silence after which the group gives a consumer's partitions to others")
	f.StringVar(&c.Metrics, "metrics", "", "host:port to serve /metrics and /healthz on")
	f.DurationVar(&c.Retry, "retry", 10*time.Minute, "how long to retry while Kafka, the schema registry or Skein fails")
	c.registry.add(f)
	c.kafka.add(f)
	addAddr(cmd, &c.addr)
	return cmd
}

func addRecordFlags(f *pflag.FlagSet, o *records.Options) {
	f.BoolVar(&o.Upsert, "upsert", false, "replace the row with the same primary key, and delete it for a tombstone")
	f.BoolVar(&o.Debezium, "debezium", false, "apply Debezium's change events; implies --upsert")
	f.StringVar(&o.VersionBy, "version-by", "", "leave out changes that are older than the stored one, by field:NAME, time or position")
	f.StringArrayVar(&o.DeleteWhen, "delete-when", nil, "delete the row of a record whose FIELD is true, or that has FIELD=VALUE; may be repeated")
	f.StringVar(&o.ValueColumn, "value-column", "", "jsonb column for the whole value")
	f.StringVar(&o.KeyFormat, "key-format", records.AutoKeys, "format of the keys: "+strings.Join(records.KeyFormats(), ", "))
	f.StringVar(&o.KeyColumn, "key-column", "", "column for the record's key")
	f.StringVar(&o.TimeColumn, "time-column", "", "column for the record's timestamp")
	f.StringVar(&o.PartitionColumn, "partition-column", "", "column for the record's partition")
	f.StringVar(&o.OffsetColumn, "offset-column", "", "column for the record's offset")
	f.StringSliceVar(&o.EpochUnits, "epoch-unit", nil, "unit of numbers in time columns: s, ms, us or ns, or COLUMN=UNIT")
	f.StringVar(&o.Decimals, "debezium-decimals", "", "spelling of decimals in Debezium's JSON without schemas: base64 or text")
}

// complete checks the flags, and derives the remaining options from them.
func (c *consumeFlags) complete(cmd *cobra.Command) (err error) {
	if len(c.Topic.Brokers) == 0 || c.Topic.Name == "" || c.table == "" {
		return errors.New("give --brokers, --topic and --table")
	}
	if !c.Create && (c.PrimaryKey != nil || c.SortKey != "") {
		return errors.New("--primary-key and --sort-key need --create")
	}
	c.Table, err = client.ParseTable(c.table)
	if err != nil {
		return err
	}
	access, err := accessOf(cmd)
	if err != nil {
		return err
	}
	access.PingTimeout = followPingTimeout
	c.Dial = func() (*client.Client, error) { return client.DialAs(c.addr, access) }
	c.Log = func(line string) { cmd.PrintErrln(printable(line)) }
	c.Records.JSONValues = c.registry.format == "json"
	c.Records.Registry, err = c.registry.client(access.Insecure, c.Records.KeyFormat == records.AvroKeys)
	if err != nil {
		return err
	}
	return c.kafka.secure(&c.Topic, access.Insecure)
}

package delta

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"skein/internal/files/lake"
	"skein/sqlstate"
)

const (
	// maxChanged bounds the files that are added or removed after a checkpoint.
	maxChanged = 20 * lake.MaxFiles
	// maxVerdicts bounds the partitions whose test results a replay caches.
	maxVerdicts = 1 << 16
	// entryBytes is the assumed memory of a log file's entry.
	entryBytes = 256
)

// load implements lake.Table.Load.
func (s *segment) load(ctx context.Context) (*lake.Snapshot, error) {
	var p *protocol
	var m *metadata
	var added, removed, rows int64
	err := s.stream(ctx, nil, func(b *block, age int) error {
		if added, rows = added+b.totals.Files, rows+b.totals.Rows; age < len(s.commits) {
			removed += int64(len(b.removed))
		}
		if m = cmp.Or(m, b.metadata); p == nil && b.protocol != nil {
			p = b.protocol
			return s.checkProtocol(p)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if p == nil || m == nil {
		return nil, s.damaged("it has no protocol or no metaData action")
	}
	schema, err := s.schemaOf(p, m)
	if err != nil {
		return nil, err
	}
	files := max(added-removed, 0)
	return &lake.Snapshot{
		TableID: m.ID, Label: fmt.Sprintf("version %d", s.version), Fields: schema.fields, ByID: schema.mapping == "id",
		Estimate: lake.Totals{Files: files, Rows: int64(float64(rows) * float64(files) / float64(max(added, 1)))},
		Bytes:    entryBytes * (len(s.commits) + len(s.checkpoint)),
		List: func(ctx context.Context, by lake.Selection, into *lake.Snapshot) error {
			r := &replay{segment: s, schema: schema.readBy(by), by: by, out: into, files: lake.NewCollector(s.table, by, into), newest: map[fileID]int32{}, selected: map[string]fileID{}, verdicts: map[string]verdict{}}
			err := s.stream(ctx, r.needs, r.apply)
			slices.SortFunc(into.Files, func(a, b lake.DataFile) int { return cmp.Compare(a.URL, b.URL) })
			return err
		},
	}, nil
}

// replay collects the live files of a selection. The newest action on a logical file decides.
type replay struct {
	*segment
	schema *schema
	by     lake.Selection
	out    *lake.Snapshot
	files  *lake.Collector

	newest   map[fileID]int32   // the age of the newest commit that names a file
	selected map[string]fileID  // by URL
	verdicts map[string]verdict // by partition
}

// verdict says whether the selection may need a partition. The partition's files share the constants.
type verdict struct {
	needed    bool
	constants map[int32]lake.Value // nil if they are not needed or not valid
}

func (r *replay) apply(b *block, age int) error {
	needed := r.needs(b.partitions)
	r.out.Skipped += b.omitted
	var candidates []int
	for i, id := range b.added {
		switch newest, named := r.newest[id]; {
		case named && int(newest) < age:
		case needed[b.partitionOf[i]]:
			candidates = append(candidates, i)
		default:
			r.out.Skipped++
		}
	}
	if oldest := len(r.commits) + min(len(r.checkpoint), 1) - 1; age < oldest {
		for _, id := range slices.Concat(b.added, b.removed) {
			if _, named := r.newest[id]; !named {
				r.newest[id] = int32(age)
			}
		}
	}
	if len(r.newest) > maxChanged {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the Delta table %s has added or removed more than %d files since its checkpoint", r.table, maxChanged).
			WithHint("Write a checkpoint.")
	}
	if len(candidates) == 0 {
		return nil
	}
	return r.collect(b, candidates)
}

// needs reports for each partition whether the selection may need its files.
func (r *replay) needs(partitions []string) []bool {
	if len(r.verdicts) > maxVerdicts {
		clear(r.verdicts)
	}
	needed := make([]bool, len(partitions))
	var unknown []int
	var files []lake.DataFile
	for i, p := range partitions {
		v, known := r.verdicts[p]
		needed[i] = v.needed
		if !known {
			// A removed file may have values of an earlier type. collect reports those of live files.
			constants, _ := r.constants("", partitionValues(p), r.schema)
			unknown, files = append(unknown, i), append(files, lake.DataFile{Constants: constants})
		}
	}
	for i, keep := range r.by.Keeps(files) {
		v := verdict{needed: keep}
		if keep {
			v.constants = files[i].Constants
		}
		needed[unknown[i]], r.verdicts[partitions[unknown[i]]] = keep, v
	}
	return needed
}

// collect tests some live files of a block by their statistics.
func (r *replay) collect(b *block, positions []int) error {
	adds, err := b.adds(positions)
	files := make([]lake.DataFile, len(adds))
	for i := 0; i < len(adds) && err == nil; i++ {
		f, partition := &files[i], b.partitions[b.partitionOf[positions[i]]]
		*f, err = r.dataFile(&adds[i], r.schema)
		f.Constants = r.verdicts[partition].constants
		if f.Constants == nil && err == nil {
			f.Constants, err = r.constants(f.URL, partitionValues(partition), r.schema)
		}
	}
	if err != nil {
		return err
	}
	for i, keep := range r.by.Keeps(files) {
		f, id := files[i], b.added[positions[i]]
		switch other, twice := r.selected[f.URL]; {
		case twice && other != id:
			return r.damaged("%s is in the table twice, with different deletion vectors", f.URL)
		case twice:
		case !keep:
			r.out.Skipped++
		default:
			if err := r.files.Add(f); err != nil {
				return err
			}
			// The protocol forbids duplicates within one log file, so this check is limited to bound its memory.
			if len(r.selected) < max(len(r.out.Files), lake.MaxFiles) {
				r.selected[f.URL] = id
			}
		}
	}
	return nil
}

var uriScheme = regexp.MustCompile(`^([a-zA-Z][a-zA-Z0-9+.-]*):(/.*)`)

// locate turns a URI of the log, which may be relative to a folder, into a path of the store.
func (s *segment) locate(folder, uri string) (string, error) {
	name, err := url.PathUnescape(uri)
	if err != nil || name == "" {
		return "", s.damaged("the path %q is not a valid URI", uri)
	}
	var m []string
	if strings.Contains(uri, ":/") { // Most paths are relative, and the expression is slow.
		m = uriScheme.FindStringSubmatch(uri)
	}
	if m != nil {
		switch rest := name[len(m[1])+1:]; strings.ToLower(m[1]) {
		case "s3a", "s3n":
			name = "s3:" + rest
		case "file":
			if !strings.HasPrefix(rest, "//") {
				name = rest
			}
		}
	} else if name[0] != '/' {
		name = folder + name
	} else if scheme, bucket, ok := strings.Cut(folder, "://"); ok {
		name = scheme + "://" + bucket[:strings.IndexByte(bucket, '/')] + name
	}
	// A removed file need not be beneath a root. The scan checks those that it reads.
	if resolved, err := s.store.Resolve(name); err == nil {
		return resolved, nil
	}
	return name, nil
}

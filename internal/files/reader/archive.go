package reader

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"golang.org/x/sync/errgroup"

	"skein/internal/files/source"
	"skein/internal/files/tableformat"
	"skein/internal/files/unpack"
	"skein/sqlstate"
)

// maxExpanded bounds the members that the archives of one call of Expand yield.
const maxExpanded = 100_000

// Expand replaces each ZIP archive among files by its members, as if it were a folder, and then skips documentation
// files. named means that the user named one file, which is read whatever its name. Container returns the file that a
// result came from.
func Expand(ctx context.Context, files []source.File, named bool, o Options) (kept []source.File, notices []string, _ error) {
	archives := make([]*archive, len(files))
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentFiles)
	for i, f := range files {
		if len(files) > 1 && extensions[extension(f.Name())] == Parquet {
			continue // In a large folder, the check is not worth another request for each file.
		}
		group.Go(func() (err error) {
			archives[i], err = openArchive(groupCtx, f, &o)
			if err != nil {
				return inFile(f, err)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return nil, nil, err
	}
	members := 0
	for i, a := range archives {
		if a == nil {
			kept = append(kept, files[i])
			continue
		}
		if members += len(a.members); members > maxExpanded {
			return nil, nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "the archives have more than %d members", maxExpanded).WithHint("Read fewer at once.")
		}
		kept, notices = append(kept, a.members...), append(notices, a.notices...)
		named = named && o.selected != nil && len(a.members) == 1
	}
	if o.selected != nil && members == 0 {
		return nil, nil, sqlstate.New(sqlstate.InvalidParameter, "%s selects files in a ZIP archive, but %s is none", o.Syntax.Option("member", ""), files[0].Name())
	}
	if more := len(notices) - maxNotices; more > 1 {
		notices = append(notices[:maxNotices], fmt.Sprintf("%d more notices about members of archives", more))
	}
	kept, skipped, err := skipNotes(ctx, kept, named, o.Syntax)
	return kept, append(notices, skipped...), err
}

// Container returns the archive of a member, and any other file itself.
func Container(f source.File) source.File {
	if m, ok := f.(*unpack.Member); ok {
		return m.Archive
	}
	return f
}

func isMember(f source.File) bool {
	_, ok := f.(*unpack.Member)
	return ok
}

// archive is the selected members of a ZIP archive.
type archive struct {
	*Options
	file    source.File
	members []source.File
	notices []string
}

// openArchive returns nil for a file that is not an archive. Workbooks and other ZIP-based documents do not count.
func openArchive(ctx context.Context, f source.File, o *Options) (*archive, error) {
	kind := strings.ToLower(path.Ext(f.Name()))
	if is, err := unpack.IsArchive(ctx, f, kind == ".zip"); !is {
		return nil, err
	}
	listed, err := unpack.List(ctx, f)
	if slices.ContainsFunc(listed, isDocumentPart) || sqlstate.CodeOf(err) == sqlstate.DataCorrupted && strings.HasPrefix(kind, ".xls") {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	a := &archive{Options: o, file: f}
	if listed, err = a.choose(listed); err != nil {
		return nil, err
	}
	var size int64
	for _, l := range listed {
		size += l.Size
	}
	if err := (unpack.Limit{Ratio: o.maxExpansion, Option: o.Syntax.Option(expansionOption, "")}).Check(f.Size(), size); err != nil {
		return nil, err
	}
	a.members = make([]source.File, len(listed))
	var group errgroup.Group // The listing has the context.
	group.SetLimit(concurrentFiles)
	for i, l := range listed {
		group.Go(func() error {
			entry, err := l.Locate()
			a.members[i] = &unpack.Member{Archive: f, Entry: entry}
			if err != nil {
				return prefixed(withState(err, sqlstate.IOError), "%s, member %q", f.Name(), l.Name)
			}
			return nil
		})
	}
	return a, group.Wait()
}

// isDocumentPart reports whether a member identifies an Office or OpenDocument file.
func isDocumentPart(l unpack.Listed) bool {
	return strings.EqualFold(l.Name, "[Content_Types].xml") || l.Name == "mimetype" || l.Name == "xl/workbook.xml"
}

// junkMembers matches checksum files and the members that file managers add.
var junkMembers = regexp.MustCompile(`(?i)(^|/)(__MACOSX/.*|\._[^/]*|\.DS_Store|Thumbs\.db|desktop\.ini|[^/]*\.crc)$`)

// isHidden reports whether the listing of a folder would pass over a path.
func isHidden(name string) bool {
	parts := strings.Split(name, "/")
	return !IsData(name) || slices.ContainsFunc(parts[:len(parts)-1], func(folder string) bool {
		return strings.Trim(folder, ".") != "" && !strings.Contains(folder, "=") && !IsData(folder)
	})
}

// choose returns the members to read, in the order of their names.
func (a *archive) choose(all []unpack.Listed) (chosen []unpack.Listed, _ error) {
	all = slices.DeleteFunc(all, func(l unpack.Listed) bool { return junkMembers.MatchString(l.Name) })
	repeats := renameRepeats(all)
	slices.SortStableFunc(all, func(x, y unpack.Listed) int { return strings.Compare(x.Name, y.Name) })
	exact, matched, err := a.match(all)
	if err != nil {
		return nil, err
	}
	tables, option := tablesAmong(all), a.Syntax.Option
	for i, l := range all {
		if !matched[i] {
			continue
		}
		if first := repeats[l.Name]; first != "" && a.selected == nil {
			return nil, sqlstate.New(sqlstate.BadCopyFormat, "the archive has several members named %q", first).
				WithHint("%s reads the first, %s a later one, and %s all members.", option("member", first), option("member", l.Name), option("member", "*"))
		}
		for folder, format := range tables {
			if !exact[i] && strings.HasPrefix(l.Name, folder) {
				return nil, withState(format.Refuse(strings.TrimSuffix(a.file.Name()+"/"+folder, "/")), sqlstate.FeatureNotSupported).
					WithHint("Unpack the archive, and read the folder as a table.")
			}
		}
		switch name := a.file.Name() + "/" + l.Name; {
		case l.Link:
			a.notices = append(a.notices, name+": the member is a symbolic link, so it is skipped")
		case exact[i] || !isHidden(l.Name):
			chosen = append(chosen, l)
		case l.Size > 0:
			a.notices = append(a.notices, name+": the name is that of a hidden file, so it is skipped; "+option("member", l.Name)+" reads it")
		}
	}
	if chosen == nil {
		return nil, sqlstate.New(sqlstate.UndefinedFile, "the archive has no data files").WithDetail("%s", listing(all))
	}
	return chosen, nil
}

// match applies the option member. A name that exists is never a glob. A glob without a
// slash matches in every folder.
func (a *archive) match(all []unpack.Listed) (exact, matched []bool, _ error) {
	exact, matched = make([]bool, len(all)), slices.Repeat([]bool{a.selected == nil}, len(all))
	for _, pattern := range a.selected {
		if at := slices.IndexFunc(all, func(l unpack.Listed) bool { return l.Name == pattern }); at >= 0 {
			exact[at], matched[at] = true, true
			continue
		}
		found := false
		for i, l := range all {
			name := l.Name
			if !strings.Contains(pattern, "/") {
				name = path.Base(name)
			}
			if ok, _ := doublestar.Match(pattern, name); ok || name == pattern || strings.HasPrefix(l.Name, strings.TrimSuffix(pattern, "/")+"/") {
				found, matched[i] = true, true
			}
		}
		if !found {
			return nil, nil, sqlstate.New(sqlstate.UndefinedFile, "no member of the archive matches %q", pattern).WithDetail("%s", listing(all))
		}
	}
	return exact, matched, nil
}

// renameRepeats names a second a.csv "a (2).csv". It returns the former names by the new ones.
func renameRepeats(all []unpack.Listed) map[string]string {
	taken, uses, former := map[string]bool{}, map[string]int{}, map[string]string{}
	for _, l := range all {
		taken[l.Name] = true
	}
	for i, l := range all {
		folder, base := path.Split(l.Name)
		stem, _, _ := strings.Cut(base, ".")
		for uses[l.Name]++; uses[l.Name] > 1; uses[l.Name]++ {
			if name := fmt.Sprintf("%s%s (%d)%s", folder, stem, uses[l.Name], base[len(stem):]); !taken[name] {
				all[i].Name, taken[name], former[name] = name, true, l.Name
				break
			}
		}
	}
	return former
}

// tablesAmong returns the folders of lake tables, each with its final slash or empty.
func tablesAmong(all []unpack.Listed) map[string]tableformat.Format {
	tables := map[string]tableformat.Format{}
	for _, l := range all {
		folder, base := path.Split(l.Name)
		for _, format := range tableformat.All {
			if path.Base(folder) == format.Folder && format.Marks(base) {
				tables[strings.TrimSuffix(folder, format.Folder+"/")] = format
			}
		}
	}
	return tables
}

// listing names the first members for an error.
func listing(all []unpack.Listed) string {
	if len(all) == 0 {
		return "It is empty"
	}
	var names []string
	for _, l := range all[:min(len(all), maxNotices)] {
		names = append(names, fmt.Sprintf("%.200q", l.Name))
	}
	if more := len(all) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return "It has " + strings.Join(names, ", ")
}

// hold keeps a member unpacked for the reads of a format that seeks, until release is called.
func hold(f source.File) (release func()) {
	if m, ok := f.(*unpack.Member); ok {
		return m.Hold()
	}
	return func() {}
}

// heldBatches releases a member with its rows.
type heldBatches struct {
	source.Batches
	release func()
}

func (h heldBatches) Close() error {
	defer h.release()
	return h.Batches.Close()
}

// asOnePart joins the row groups of a member, because each reader of a part would unpack
// all of it.
func asOnePart(parts []source.Part) []source.Part {
	if len(parts) <= 1 {
		return parts
	}
	whole := source.Part{Bounds: make([]source.Bounds, len(parts[0].Bounds))}
	for _, p := range parts {
		whole.Rows, whole.Bytes = whole.Rows+p.Rows, whole.Bytes+p.Bytes
	}
	return []source.Part{whole}
}

// verify reads a compressed file or a member to its end, where its checksum is, unless the
// inspection has done so. Formats that seek check a member when they unpack it.
func (in *inspection) verify(ctx context.Context, f source.File, l *Layout) error {
	unread := l.Format == Arrow || l.Format == Avro || l.Format == CSV && in.samples(l)
	if !in.Verify || !unread || l.Compression == "" && l.Member == nil {
		return nil
	}
	r, err := openStream(ctx, f, l)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, r)
	return errors.Join(err, r.Close())
}

// withMemberHint adds a hint on how to skip a member that cannot be read.
func (o *Options) withMemberHint(err error) error {
	e, ok := errors.AsType[*sqlstate.Error](err)
	if !ok || e.Code == sqlstate.DataCorrupted {
		return err
	}
	withHint := e.WithHint("%s", strings.TrimSpace(e.Hint+" To read only some members, give a name or a glob, as in "+o.Syntax.Option("member", "*.csv")+"."))
	if _, placed := errors.AsType[*RowError](err); placed {
		return &RowError{withHint}
	}
	return withHint
}

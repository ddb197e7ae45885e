// Command slowstore serves a folder as a read-only S3 store on loopback, and delays each request.
// The folder's subfolders are the buckets. The command prints its endpoint.
//
// GET /?counts returns the numbers of all requests and of those for data files, since the last such call.
package main

import (
	"encoding/xml"
	"flag"
	"fmt"
	"io/fs"
	"log"
	"net"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"
	"sync/atomic"
	"time"
)

type server struct {
	root      *os.Root
	delay     time.Duration
	all, data atomic.Int64
}

func main() {
	delay := flag.Duration("delay", 20*time.Millisecond, "the wait before each answer")
	flag.Parse()
	root, err := os.OpenRoot(flag.Arg(0))
	if err != nil {
		log.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(listener.Addr())
	log.Fatal(http.Serve(listener, &server{root: root, delay: *delay}))
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name, query := strings.Trim(r.URL.Path, "/"), r.URL.Query()
	if query.Has("counts") {
		fmt.Fprintln(w, s.all.Swap(0), s.data.Swap(0))
		return
	}
	if s.all.Add(1); strings.HasSuffix(name, ".parquet") {
		s.data.Add(1)
	}
	time.Sleep(s.delay)
	if query.Has("list-type") {
		s.list(w, name, query)
		return
	}
	if file, err := s.root.Open(name); err == nil {
		defer file.Close()
		if info, err := file.Stat(); err == nil && !info.IsDir() {
			w.Header().Set("ETag", etag(info))
			w.Header().Set("Content-Type", "application/octet-stream")
			http.ServeContent(w, r, "", info.ModTime(), file)
			return
		}
	}
	http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
}

func etag(info fs.FileInfo) string { return fmt.Sprintf(`"%x"`, info.ModTime().UnixNano()) }

// list answers with the files of one folder, in one page.
func (s *server) list(w http.ResponseWriter, bucket string, query url.Values) {
	type object struct {
		Key, LastModified, ETag string
		Size                    int64
	}
	var page struct {
		XMLName     xml.Name `xml:"ListBucketResult"`
		IsTruncated bool
		Contents    []object
	}
	folder, _ := path.Split(query.Get("prefix"))
	entries, _ := fs.ReadDir(s.root.FS(), path.Join(bucket, folder)) // A missing folder is empty.
	for _, e := range entries {
		key := folder + e.Name()
		if info, err := e.Info(); err == nil && !e.IsDir() && strings.HasPrefix(key, query.Get("prefix")) && key > query.Get("start-after") {
			page.Contents = append(page.Contents, object{key, info.ModTime().UTC().Format(time.RFC3339), etag(info), info.Size()})
		}
	}
	if err := xml.NewEncoder(w).Encode(page); err != nil {
		log.Print(err)
	}
}

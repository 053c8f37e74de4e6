package server_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/server"
	"github.com/edgecache/edgecache/registry"
)

// shelf is a cache in which each lookup is a hit.
type shelf struct {
	registry.Engine
	records map[string]*registry.Record
}

func (s shelf) Lookup(_ context.Context, q *registry.Query) (registry.Answer, error) {
	return registry.Answer{Record: s.records[q.Name], Hit: true}, nil
}

func TestSlowClientsKeepOnlySoManyBodiesInMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		options, body := mirror.Defaults().WithDefaults(), make([]byte, 32<<20)
		hits := shelf{records: map[string]*registry.Record{}}
		for i := range 9 {
			name := fmt.Sprint(i, "#")
			rec := options.NewRecord(name, 200, http.Header{}, nil, 0)
			rec.Seal(1)
			rec.Document, hits.records[name] = body, rec
		}
		ports := must(httpd.New(httpd.Defaults(), adminOptions(), httpd.Deps{
			Answerer: &registry.Answerer{Engine: hits}, Control: control{}, Ready: func() (bool, []string) { return true, nil },
		}))
		defer ports.Close()
		l := pipes{came: make(chan net.Conn)}
		s := server.New("api", ports.Mirror("api", ":0"), server.Setup{Options: &options}, slog.New(slog.DiscardHandler))
		s.Serve(l)
		defer s.Close()
		ask := func(i int) net.Conn {
			ours, theirs := net.Pipe()
			l.came <- theirs
			must(io.WriteString(ours, head(fmt.Sprint("GET /", i))))
			return ours
		}
		expect := func(what string, connections int) {
			t.Helper()
			time.Sleep(3 * time.Second)
			synctest.Wait()
			if got := s.Stats().Connections; got != connections {
				t.Errorf("%s: %d connections, want %d", what, got, connections)
			}
		}
		first := ask(0)
		for i := range 14 {
			ask(1 + i%7)
		}
		expect("eight bodies of 32 MiB", 15)
		ninth := ask(8)
		expect("a ninth body", 15)
		if _, err := ninth.Read(make([]byte, 1)); err == nil {
			t.Error("the newest client goes on, and an earlier one was cut off")
		}
		if _, err := io.CopyN(io.Discard, ask(8), int64(len(body))); err != nil {
			t.Errorf("a fast client: %v", err)
		}
		first.Close()
		expect("after the first client has left", 15)
	})
}

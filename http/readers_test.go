package http_test

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

type readers struct {
	Readers []struct {
		Address, Token, Way, Registry, Service string
		Prefix                                 *string
		PerSecond                              float64 `json:"per_second"`
		Waiting                                int
	}
	Complete bool
}

func askReaders(t *testing.T, s *http.Server, query string) (out readers) {
	t.Helper()
	r := get(t, s.AdminAddr(), "/v1/readers?for=100ms&"+query)
	if err := json.Unmarshal([]byte(r.body), &out); err != nil || r.status != 200 {
		t.Fatalf("%s: status %d, %v: %s", query, r.status, err, r.body)
	}
	return out
}

// readersDuring does the same while work goes on.
func readersDuring(t *testing.T, s *http.Server, query string, work func()) readers {
	t.Helper()
	var working sync.WaitGroup
	defer working.Wait()
	var over atomic.Bool
	defer over.Store(true)
	working.Go(func() {
		for !over.Load() {
			work()
		}
	})
	return askReaders(t, s, query)
}

// text has one line for each reader that reads or waits.
func (r readers) text() string {
	var b strings.Builder
	for _, row := range r.Readers {
		fmt.Fprintf(&b, "%s %s %s %s", row.Address, row.Token, row.Way, row.Registry+"/"+row.Service)
		if row.Prefix != nil {
			fmt.Fprintf(&b, "%s*", *row.Prefix)
		}
		if row.PerSecond > 0 {
			b.WriteString(" reads")
		}
		if row.Waiting > 0 {
			fmt.Fprintf(&b, " %d wait", row.Waiting)
		}
		b.WriteString("\n")
	}
	return b.String()
}

// readersServer has two services, a face, tokens, and a proxy in front of it.
func readersServer(t *testing.T) (*http.Server, *memoryEngine) {
	t.Helper()
	e := newMemoryEngine()
	e.set("web", "a")
	e.set("db", "a")
	plain := face.Face{Name: "consul", Routes: []face.Route{{Method: "GET", Pattern: "/plain/{name}", Serve: func(c face.Call) error {
		out, err := c.Lookup(registry.KindService, "", c.Name())
		if err != nil {
			return err
		}
		to := registry.Subscribe{Names: []string{strings.Clone(c.Name())}}
		err = c.Await(to, 0, func() (bool, error) {
			out, err = c.Lookup(registry.KindService, "", to.Names[0])
			return false, err
		})
		if err != nil {
			return err
		}
		return c.Write(&out.Answer, "text/plain", []byte("ok"))
	}}}}
	return serve(t, e, func(o *http.Options, d *http.Deps) {
		o.TrustedProxies = []string{"127.0.0.1"}
		o.Tokens = []http.Token{hashed("shop", "shop-secret", nil, "read"), hashed("ci", "ci-secret", nil, "read")}
		o.Faces, d.Faces = []string{"consul"}, []face.Face{plain}
	}), e
}

func TestReadersOfAServiceAreTold(t *testing.T) {
	t.Parallel()
	s, e := readersServer(t)
	const shop, ci = "Authorization: Bearer shop-secret", "Authorization: Bearer ci-secret"
	for name, c := range map[string]struct {
		method, target, body, want string
	}{
		"lookup":       {"GET", "/v1/services/web", "", "shop lookup file/web reads"},
		"one registry": {"GET", "/v1/registries/file/services/web", "", "shop lookup file/web reads"},
		"batch":        {"POST", "/v1/lookup", `{"services":[{"name":"db"},{"name":"web"}]}`, "shop batch /web reads"},
		"old index":    {"GET", "/v1/services/web?index=1", "", "shop blocking file/web reads"},
		"face":         {"GET", "/plain/web", "", "shop consul file/web reads"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := dial(t, s.Addr())
			headers := fmt.Sprintf(" HTTP/1.1\r\nHost: x\r\n%s\r\nX-Forwarded-For: 10.1.0.7\r\nContent-Type: application/json\r\n", shop)
			raw := fmt.Sprintf("%s %s%sContent-Length: %d\r\n\r\n%s", c.method, c.target, headers, len(c.body), c.body)
			testkit.Until(t, name, func() bool {
				r := readersDuring(t, s, "service=web&address=10.1.0.7", func() {
					for _, request := range []string{raw, "GET /v1/services/db" + headers + "\r\n"} {
						w.send(t, request)
						_, _ = w.read() // if it fails, nothing is counted
					}
				})
				return strings.Contains(r.text(), "10.1.0.7 "+c.want+"\n") && !strings.Contains(r.text(), "/db") && r.Complete
			})
		})
	}

	t.Run("another server", func(t *testing.T) {
		t.Parallel()
		testkit.Eventually(t, "a read falls into the sample", func() error {
			r := readersDuring(t, s, "address=10.1.0.8", func() {
				s.Read("dns", netip.MustParseAddr("::ffff:10.1.0.8"), registry.Key{Registry: "file", Name: "web"})
			})
			if r.text() != "10.1.0.8  dns file/web reads\n" {
				return fmt.Errorf("readers: %q", r.text())
			}
			return nil
		})
	})

	t.Run("waiting", func(t *testing.T) {
		t.Parallel()
		index := get(t, s.Addr(), "/v1/services/db", ci).header["edgecache-index"]
		var waiting []*wire
		for _, target := range []string{"/v1/services/db?wait=5m&index=" + index, "/v1/watch?service=db&service=web", "/v1/watch?service=db", "/v1/watch?prefix=d&view=record", "/v1/watch?prefix=x"} {
			w := dial(t, s.Addr())
			w.send(t, "GET "+target+" HTTP/1.1\r\nHost: x\r\n"+ci+"\r\nX-Forwarded-For: 2001:db8::9\r\n\r\n")
			waiting = append(waiting, w)
		}
		const want = "2001:db8::9 ci watch /db 2 wait\n2001:db8::9 ci watch /d* 1 wait\n2001:db8::9 ci blocking /db 1 wait\n"
		testkit.Until(t, "all clients that wait are told", func() bool { return askReaders(t, s, "service=db&token=ci").text() == want })
		testkit.Until(t, "a client's services are told", func() bool {
			return strings.Contains(askReaders(t, s, "address=2001:db8::9").text(), "2001:db8::9 ci watch /web 1 wait\n")
		})
		for _, w := range waiting {
			w.Close()
		}
		e.set("db", "b") // the node notices at once that the clients are gone
		gone(t, "readers", s, 0)
		if got := askReaders(t, s, "token=ci").text(); got != "" {
			t.Errorf("after they have left, the node tells of %s", got)
		}
	})
}

func TestTooManyReadersAreCutOff(t *testing.T) {
	t.Parallel()
	s, _ := readersServer(t)
	for watch := range 2 {
		names := make([]string, 1000)
		for i := range names {
			names[i] = fmt.Sprintf(`{"name":"%d-%d"}`, watch, i)
		}
		body := `{"services":[` + strings.Join(names, ",") + `]}`
		dial(t, s.Addr()).send(t, "POST /v1/watch HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer ci-secret\r\nContent-Type: application/json\r\n"+
			fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(body), body))
	}
	testkit.Until(t, "2000 names are watched", func() bool {
		r := askReaders(t, s, "token=ci")
		return len(r.Readers) == 1000 && !r.Complete
	})
}

func TestFewMayLookForReadersAtTheSameTime(t *testing.T) {
	t.Parallel()
	s, _ := readersServer(t)
	testkit.Until(t, "one more is refused", func() bool {
		dial(t, s.AdminAddr()).send(t, "GET /v1/readers?service=web&for=10s HTTP/1.1\r\nHost: localhost\r\n\r\n")
		r := get(t, s.AdminAddr(), "/v1/readers?service=web&for=10ms")
		return r.status == 429 && strings.Contains(r.body, "16 requests already look for readers")
	})
}

package adapter

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// An overdue is a context that times out when it is cancelled.
type overdue struct{ context.Context }

func (o overdue) Err() error {
	if o.Context.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}

func TestAnAddressThatWasSilentComesLast(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(l.Addr().String())
	second, err := net.Listen("tcp4", "127.0.0.2:"+port)
	if err != nil {
		l.Close()
		t.Skip("there is no second address on the loopback:", err)
	}
	giveUp := make(chan context.CancelFunc, 1)
	for name, listener := range map[string]net.Listener{"first": l, "second": second} {
		s := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			select {
			case timeOut := <-giveUp:
				timeOut()
				<-r.Context().Done()
			default:
				_, _ = io.WriteString(w, `{"tags":["`+name+`"]}`)
			}
		})}}
		s.Start()
		defer s.Close()
	}
	o, host := Defaults(), "http://two.test:"+port
	o.Name, o.Config, o.Allow, o.Timeout = "echo", map[string]any{"url": host}, registry.Strings{host + " 127.0.0.0/8"}, testkit.Patience
	m, err := guest.Load("../testdata/adapter/echo.wasm", "", "")
	if err != nil {
		t.Fatal(err)
	}
	m.Manifest.KV = false // the adapter is in no set
	a := &Adapter{options: o, logger: slog.New(slog.DiscardHandler)}
	g, err := a.build(m)
	if err != nil {
		t.Fatal(err)
	}
	defer g.close()
	a.current.Store(g)
	g.out.transport = g.out.over(nameserver(t, func() []netip.Addr {
		return []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")}
	}))

	var answered []string
	for _, hangs := range []bool{false, true, false, false, true, false} {
		ctx, cancel := context.WithCancel(t.Context())
		if hangs {
			giveUp <- cancel
		}
		if rec, err := a.Lookup(overdue{ctx}, "web", nil); err == nil {
			answered = append(answered, rec.Tags...)
		}
		cancel()
	}
	if got := strings.Join(answered, " "); got != "first second second first" {
		t.Errorf("the answers are from: %s", got)
	}
}

func TestACallThatTheHostEndsNamesItsServer(t *testing.T) {
	i := &instance{out: &sender{}, address: &lastAddress{}}
	i.address.Store(new("127.0.0.1:5432"))
	err := guest.Fail("deadline", context.DeadlineExceeded)
	if i.noteSilence(&call{touched: true}, err); !strings.HasSuffix(err.Error(), "; it was connected to 127.0.0.1:5432") {
		t.Error(err)
	}
}

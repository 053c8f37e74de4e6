package adapter_test

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
)

// kitOptions starts all that testdata/adapter/kit-c.c and kit-as.ts talk to.
func kitOptions(t *testing.T) adapter.Options {
	certificate := testkit.NewAuthority(t, "echo")
	echo := listen(t, "tcp", "127.0.0.1:0", func(conn net.Conn) {
		secure := tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{certificate.TLS}})
		_, _ = io.Copy(secure, secure)
	})
	stream := serve(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "ab")
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	packets, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	started := make(chan struct{})
	names := &dns.Server{PacketConn: packets, NotifyStartedFunc: func() { close(started) }, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		answer := new(dns.Msg).SetReply(q)
		answer.RecursionAvailable = true
		answer.Answer = []dns.RR{&dns.TXT{Hdr: dns.RR_Header{Name: q.Question[0].Name, Rrtype: dns.TypeTXT, Class: dns.ClassINET, Ttl: 30}, Txt: []string{"hello"}}}
		_ = w.WriteMsg(answer)
	})}
	go func() { _ = names.ActivateAndServe() }()
	<-started
	t.Cleanup(func() { _ = names.Shutdown() })

	o := echoOptions(stream)
	o.Manifest, o.Poll = filepath.Join("..", "testdata", "adapter", "kit.yaml"), 8080*time.Millisecond
	o.Config["socket"], o.Allow = echo.url, append(o.Allow, echo.url, "dns:web.test")
	o.TLS.CA, o.Resolvers = certificate.CertFile, registry.Strings{packets.LocalAddr().String()}
	o.Secrets = map[string]adapter.Secret{"key": {File: writing(t, "key", "sesame"), Reveal: true}}
	return o
}

func TestTheKitsForCAndAssemblyScriptHaveTheCallsOfVersion13(t *testing.T) {
	for _, module := range []string{"kit-c.wasm", "kit-as.wasm"} {
		t.Run(module, func(t *testing.T) {
			o := kitOptions(t)
			o.Plugin = filepath.Join("..", "testdata", "adapter", module)
			a := openEcho(t, o, plugins.HostOptions{})
			for key, want := range map[string]string{"socket": "sesame", "dns": `web.test. 30 TXT "hello"`} {
				if got := pairOf(t, a, "web.test", key); strings.TrimSpace(got) != want {
					t.Errorf("%s: %q, want %q", key, got, want)
				}
			}
			if up := fails(t, a, "busy", "guest", "busy"); up.RetryAfter != 7*time.Second {
				t.Errorf("the pause is %v", up.RetryAfter)
			}

			ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
			defer cancel()
			var seen []string
			err := a.Watch(ctx, registry.Revision{}, nil, func(e registry.Event) {
				if e.Kind == registry.EventUpsert && e.Record.Instances[0].Main().Port == 8080 {
					if seen = append(seen, e.Name); len(seen) == 2 {
						cancel()
					}
				}
			})
			if !errors.Is(err, context.Canceled) || !slices.Equal(seen, []string{"a", "b"}) {
				t.Errorf("the watch showed %q, and ended with %v", seen, err)
			}
		})
	}
}

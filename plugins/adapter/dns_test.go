package adapter_test

import (
	"net"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/registry"
)

func TestAGuestAsksTheDNSOnlyForWhatIsGranted(t *testing.T) {
	var asked atomic.Int32
	s := listen(t, "tcp", "127.0.0.1:0", func(conn net.Conn) {
		c := &dns.Conn{Conn: conn}
		q, err := c.ReadMsg()
		if err != nil {
			return
		}
		asked.Add(1)
		m := new(dns.Msg).SetReply(q)
		m.Authoritative = true
		switch name := q.Question[0].Name; name {
		case "broken.a.test.":
			m.Rcode = dns.RcodeServerFailure
		case "confused.a.test.":
			m.Question[0].Name = "other.a.test."
		default:
			m.Answer = []dns.RR{&dns.TXT{Hdr: dns.RR_Header{Name: name, Rrtype: dns.TypeTXT, Class: dns.ClassINET, Ttl: 5}, Txt: []string{`line\010end`, "b"}}}
		}
		_ = c.WriteMsg(m)
	})
	o := wiredOptions("dns:*.a.test", s.url)
	o.Resolvers = registry.Strings{s.url}
	refuses(t, openEcho(t, o, plugins.HostOptions{}), "dns: true would", "q 16 web.a.test")

	o.Manifest = writing(t, "m.yaml", "name: echo\nkind: adapter\nabi: \"1.3\"\ndns: true\n")
	a := openEcho(t, o, plugins.HostOptions{})
	refuses(t, a, `allow: ["dns:web.b.test"] would`, "q 16 web.b.test")
	refuses(t, a, "labels of 1 to 63", `q 16 web\.a.test`)
	refuses(t, a, "type 12: 1 (A)", "q 12 web.a.test")
	if n := asked.Load(); n > 0 {
		t.Errorf("%d queries", n)
	}
	reads(t, a, `web.a.test. 5 TXT "line\010end" "b"`+"\n", "q 16 web.a.test")
	refuses(t, a, "it answers SERVFAIL", "q 16 broken.a.test")
	refuses(t, a, "it answers another question", "q 16 confused.a.test")
}

package adapter

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"
	"github.com/tetratelabs/wazero/api"
	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/guest"
)

const (
	maxQueries  = 1024 // in a call; each target of a service may need two
	maxRecords  = 64 << 10
	queryFuel   = 100_000
	queryTime   = 2 * time.Second  // for one server
	queryAgain  = 30 * time.Second // until the first server is asked again after its silence
	queryUDP    = 1232             // bytes of an answer that are not fragmented
	resolvConf  = "/etc/resolv.conf"
	defaultPort = 53
)

var queryTypes = []uint16{dns.TypeA, dns.TypeAAAA, dns.TypeTXT, dns.TypeSRV}

// plainName has no escapes, so its text tells in which domain it is.
var plainName = regexp.MustCompile(`^([A-Za-z0-9_-]{1,63}\.)+$`)

func (i *instance) lookUpDNS(stack []uint64) {
	const longestName = 254
	c, kind := i.call, uint32(stack[0])
	name := dns.Fqdn(string(i.Bytes(stack[1], min(uint64(uint32(stack[2])), longestName+1))))
	var err error
	switch {
	case kind>>16 != 0 || !slices.Contains(queryTypes, uint16(kind)):
		err = &httpError{guest.CodeInvalid, fmt.Errorf("dns_lookup: type %d: 1 (A), 16 (TXT), 28 (AAAA) or 33 (SRV) expected", kind)}
	case len(name) > longestName || !plainName.MatchString(name):
		err = &httpError{guest.CodeInvalid, fmt.Errorf("dns_lookup: %q: labels of 1 to 63 of a-z 0-9 _ - expected", name)}
	case c.queries >= maxQueries:
		err = &httpError{guest.CodeTooLarge, fmt.Errorf("dns_lookup: a call may make %d queries", maxQueries)}
	default:
		if err = i.out.allowName(name); err != nil {
			i.noteQuery(uint16(kind), name, time.Now(), nil, "", err)
			c.noteDenial(err)
		}
	}
	if err != nil {
		stack[0] = c.code(err)
		return
	}
	c.queries++
	c.pace()
	i.Charge(queryFuel)
	i.out.stats.Requests.Add(1)
	answer, sent, err := i.resolve(uint16(kind), name)
	if err != nil {
		err = i.out.coded(c.ctx, fmt.Errorf("%s %s: %w", dns.Type(kind), name, err))
		i.noteQuery(uint16(kind), name, sent, nil, "", err)
		stack[0] = c.code(c.noteBroken(err))
		return
	}
	c.noteAnswer(sent)
	text, whole := recordsOf(answer)
	i.noteQuery(uint16(kind), name, sent, answer, text, nil)
	switch {
	case answer.Rcode == dns.RcodeNameError:
		stack[0] = api.EncodeI32(guest.CodeNotFound)
	case !whole:
		stack[0] = c.code(&httpError{guest.CodeTooLarge, fmt.Errorf("%s: its records have more than %d bytes", name, maxRecords)})
	default:
		stack[0] = i.give(text, stack[3], stack[4])
	}
}

// resolve returns the answer to a question of the guest, and when it was asked for.
func (i *instance) resolve(kind uint16, name string) (answer *dns.Msg, sent time.Time, err error) {
	c := i.call
	if c.ahead != nil {
		if q := c.ahead.take(kind, name); q != nil {
			if <-q.done; q.err == nil {
				q.answer.Question[0].Name = name // as the guest spells it
			}
			return q.answer, q.sent, q.err
		}
	}
	sent = time.Now()
	answer, err = i.out.query(c.ctx, newQuery(kind, name))
	// A fixture has no network, and only the queries that its guest makes.
	if err == nil && kind == dns.TypeSRV && i.out.network != nil {
		if c.ahead == nil {
			c.ahead = newLookahead(c.ctx, i.out.query)
		}
		c.ahead.expect(answer, func(host string) bool { return plainName.MatchString(host) && i.out.network.AllowName(host) == nil })
	}
	return answer, sent, err
}

func newQuery(kind uint16, name string) *dns.Msg {
	return new(dns.Msg).SetQuestion(name, kind).SetEdns0(queryUDP, false)
}

// allowName returns an error unless both the manifest and the operator allow a query.
func (o *sender) allowName(name string) error {
	var err error
	switch {
	case !o.manifest.DNS:
		err = allowlist.Denial("the DNS is not among what its manifest wants: dns: true would ask for it")
	case o.network != nil:
		err = o.network.AllowName(name)
	}
	return o.denied(err)
}

// recordsOf returns a line for each record of an answer. It leaves out additional ones
// that do not fit, and whole is false if others do not.
func recordsOf(m *dns.Msg) (text string, whole bool) {
	var b strings.Builder
	add := func(section []dns.RR) bool {
		for _, rr := range section {
			h := rr.Header()
			if !slices.Contains(queryTypes, h.Rrtype) {
				continue
			}
			fmt.Fprintf(&b, "%s %d %s %s\n", h.Name, h.Ttl, dns.Type(h.Rrtype), strings.TrimPrefix(rr.String(), h.String()))
		}
		return b.Len() <= maxRecords
	}
	if !add(unaliased(m)) {
		return "", false
	}
	if text = b.String(); text != "" && add(m.Extra) {
		return b.String(), true
	}
	return text, true
}

// unaliased returns the records that answer the question, under the name that was asked.
// None lasts longer than an alias that leads to it.
func unaliased(m *dns.Msg) (records []dns.RR) {
	q, ttl := m.Question[0], ^uint32(0)
	for _, rr := range m.Answer {
		if rr.Header().Rrtype == dns.TypeCNAME {
			ttl = min(ttl, rr.Header().Ttl)
		}
	}
	for _, rr := range m.Answer {
		if rr.Header().Rrtype == q.Qtype {
			rr = dns.Copy(rr)
			rr.Header().Name, rr.Header().Ttl = q.Name, min(ttl, rr.Header().Ttl)
			records = append(records, rr)
		}
	}
	return records
}

// parseResolver reads an entry of `resolvers`. The address has a port.
func parseResolver(text string) (network, address string, err error) {
	network = "udp"
	address, tcp := strings.CutPrefix(text, "tcp://")
	if tcp {
		network = "tcp"
	}
	if addr, err := netip.ParseAddr(address); err == nil {
		return network, netip.AddrPortFrom(addr, defaultPort).String(), nil
	}
	if _, err := netip.ParseAddrPort(address); err != nil {
		return "", "", fmt.Errorf("%q: an IP address as in 10.0.0.2, 10.0.0.2:8600 or tcp://10.0.0.2 expected", text)
	}
	return network, address, nil
}

// A resolver answers queries. It is safe for concurrent use.
type resolver func(context.Context, *dns.Msg) (*dns.Msg, error)

// querier returns a resolver that asks the servers one after the other, until one says
// whether there are such records. Without servers, it asks those of the system. After a
// silent server, it begins with the one that has answered instead. The first server may know
// names that the others deny, so one query in each firstAgain begins with it again.
func querier(servers []string, firstAgain time.Duration) resolver {
	var answered atomic.Int64
	returns := rate.NewLimiter(rate.Every(firstAgain), 1)
	return func(ctx context.Context, q *dns.Msg) (*dns.Msg, error) {
		servers := servers
		if len(servers) == 0 {
			system, err := dns.ClientConfigFromFile(resolvConf)
			if err != nil || len(system.Servers) == 0 {
				return nil, errors.New(resolvConf + " names no server; resolvers in the configuration expected")
			}
			servers = system.Servers
		}
		var errs []error
		var answer *dns.Msg
		order := outbound.NewServers(len(servers)) // the system's list may change between two queries
		first := int(answered.Load())
		returning := first > 0 && returns.Allow()
		if !returning {
			order.Use(first % len(servers))
		}
		order.Try(ctx, func(share context.Context, at int) bool {
			var err error
			answer, err = ask(share, servers[at], q)
			if err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", servers[at], err))
			}
			return err == nil
		})
		if answer == nil {
			return nil, errors.Join(errs...)
		}
		// A server that answers with an error may only lack this name, and keeps its place.
		if returning || slices.ContainsFunc(errs, isSilence) {
			returns.Allow() // the next return is due after a whole pause
			answered.Store(int64(order.First()))
		}
		return answer, nil
	}
}

func isSilence(err error) bool {
	e, ok := errors.AsType[net.Error](err)
	return ok && e.Timeout()
}

// ask asks one server, and again by TCP if the answer is too large for a datagram.
func ask(ctx context.Context, server string, q *dns.Msg) (*dns.Msg, error) {
	network, address, err := parseResolver(server)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, queryTime)
	defer cancel()
	m, err := exchangeDNS(ctx, network, address, q)
	if m != nil && m.Truncated {
		m, err = exchangeDNS(ctx, "tcp", address, q)
	}
	switch {
	case err != nil:
		return nil, err
	case m.Rcode != dns.RcodeSuccess && m.Rcode != dns.RcodeNameError:
		return nil, fmt.Errorf("it answers %s", dns.RcodeToString[m.Rcode])
	case !m.Response || len(m.Question) != 1 || m.Question[0].Qtype != q.Question[0].Qtype || !strings.EqualFold(m.Question[0].Name, q.Question[0].Name):
		return nil, errors.New("it answers another question")
	case m.Truncated:
		return nil, errors.New("its answer is cut off")
	case m.Rcode == dns.RcodeSuccess && len(unaliased(m)) == 0 && refers(m):
		return nil, errors.New("it only refers to another server; a resolver or the name's own server expected")
	}
	return m, nil
}

// refers reports whether an answer without records leaves the question open (RFC 2308).
func refers(m *dns.Msg) bool {
	denies := slices.ContainsFunc(m.Ns, func(rr dns.RR) bool { return rr.Header().Rrtype == dns.TypeSOA })
	return !denies && !m.RecursionAvailable && (!m.Authoritative || len(m.Answer) > 0)
}

func exchangeDNS(ctx context.Context, network, address string, q *dns.Msg) (*dns.Msg, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })() // the library heeds only the deadline of ctx
	m, _, err := (&dns.Client{Net: network}).ExchangeWithConnContext(ctx, q, &dns.Conn{Conn: conn})
	return m, err
}

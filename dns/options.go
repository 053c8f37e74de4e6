package dns

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/internal/model/datacenter"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/registry"
)

// Options configure a Server. The tagged fields are the section `dns` of the
// configuration.
type Options struct {
	Listen      string        `yaml:"listen"`       // host:port, for UDP and TCP; "": there is no server
	Domains     []string      `yaml:"domains"`      // the names of services lie below these
	TTL         time.Duration `yaml:"ttl"`          // of fresh answers
	OnlyPassing bool          `yaml:"only_passing"` // answers leave out instances whose checks warn; the key is also Consul's
	Forward     []string      `yaml:"forward"`      // host:port of resolvers for all other names; none: those are refused
	ForwardFor  []string      `yaml:"forward_for"`  // networks of clients for whom names are forwarded, besides those of this machine
	Consul      []string      `yaml:"consul"`       // host:port of Consul's DNS, for the names that only Consul knows; none: those are refused

	// These limit the addresses in an answer for a service, as Consul's keys of the same names do. 0 is no limit.
	UDPAnswerLimit int `yaml:"udp_answer_limit"` // over UDP, unless EDNS allows more than 512 bytes
	ARecordLimit   int `yaml:"a_record_limit"`   // over any transport

	Datacenter  string                         `yaml:"-"`
	Datacenters func() *datacenter.Map         `yaml:"-"` // at the moment; nil: there is only Datacenter
	Timeout     time.Duration                  `yaml:"-"` // for one query
	Answerer    *registry.Answerer             `yaml:"-"`
	Zone        func(client netip.Addr) string `yaml:"-"` // of a client, for filters; nil: not known
	Logger      *slog.Logger                   `yaml:"-"` // nil: discard

	// Read is called for each service that a client has asked for, or is nil. The
	// key is only valid during the call.
	Read func(client netip.Addr, service registry.Key) `yaml:"-"`

	Traffic *traffic.Ledger `yaml:"-"` // counts each query; nil: the server has its own
}

// Defaults returns the options of a configuration that does not mention them.
func Defaults() Options {
	return Options{Domains: []string{"consul.", "edgecache."}, TTL: 5 * time.Second, UDPAnswerLimit: 3}
}

const mostTTL = time.Hour

// Validate returns all mistakes in the tagged fields at once.
func (o Options) Validate() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if _, port, err := net.SplitHostPort(o.Listen); o.Listen != "" && (err != nil || port == "") {
		bad("listen: %q: host:port expected, as in 127.0.0.1:7453", o.Listen)
	}
	if len(o.Domains) == 0 {
		bad("domains: empty; the domain of the services expected, as in consul.")
	}
	for i, d := range o.Domains {
		var r reply
		if strings.Trim(d, ".") == "" || !r.host(d) || strings.ContainsAny(d, " *_/") {
			bad("domains[%d]: %q: a domain expected, as in consul.", i, d)
		}
	}
	if o.TTL < 0 || o.TTL > mostTTL {
		bad("ttl: %s: 0 to %s expected", o.TTL, mostTTL)
	}
	if o.UDPAnswerLimit < 0 {
		bad("udp_answer_limit: %d: a number of addresses expected, or 0 for all", o.UDPAnswerLimit)
	}
	if o.ARecordLimit < 0 {
		bad("a_record_limit: %d: a number of addresses expected, or 0 for all", o.ARecordLimit)
	}
	for i, at := range o.Forward {
		if !isAddress(at) {
			bad("forward[%d]: %q: the address of a resolver expected, as in 192.0.2.53:53", i, at)
		}
	}
	for i, at := range o.Consul {
		if !isAddress(at) {
			bad("consul[%d]: %q: the address of Consul's DNS port expected, as in 127.0.0.1:8600", i, at)
		} else if at == o.Listen {
			bad("consul[%d]: %q is dns.listen; the address of Consul's DNS port expected", i, at)
		}
	}
	for i, n := range o.ForwardFor {
		if _, err := addresses.ParseNetwork(n); err != nil {
			bad("forward_for[%d]: %w", i, err)
		}
	}
	return errors.Join(errs...)
}

func isAddress(at string) bool {
	host, port, err := net.SplitHostPort(at)
	return err == nil && net.ParseIP(host) != nil && port != ""
}

// Warning says who can use this server to reach other resolvers, if that may
// surprise. It is empty if it may not.
func (o Options) Warning() string {
	host, _, _ := net.SplitHostPort(o.Listen)
	if at, err := netip.ParseAddr(host); o.Listen == "" || len(o.Forward) == 0 || host == "localhost" || err == nil && at.IsLoopback() {
		return ""
	}
	if len(o.ForwardFor) == 0 {
		return "dns.forward: names are forwarded only for clients in the networks of this machine's interfaces; dns.forward_for adds others"
	}
	for _, n := range networksOf(o.ForwardFor) {
		if n.Bits() == 0 {
			return "dns.forward_for: " + n.String() + " lets everybody forward names, and strangers flood others with the answers; name the networks of your clients"
		}
	}
	return ""
}

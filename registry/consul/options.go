package consul

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/consulkv"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
)

const defaultAddress = "http://127.0.0.1:8500"

// maxWait keeps a blocking query below one minute, including the sixteenth that
// a server adds. After a minute, proxies and load balancers cut silent
// connections.
const maxWait = 55 * time.Second

// The consistency modes of Consul's reads.
const (
	modeStale      = "stale"
	modeDefault    = "default"
	modeConsistent = "consistent"
)

// Options configure a Source. The tagged fields are keys of the registry's
// configuration. The program sets the others.
type Options struct {
	Address    registry.Strings  `yaml:"address,omitempty"` // agents, tried in order; empty: the local one
	Token      string            `yaml:"token,omitempty"`
	TokenFile  string            `yaml:"token_file,omitempty"` // read before each request, so that the token can be renewed
	TLS        fetch.TLS         `yaml:"tls,omitempty"`
	Datacenter string            `yaml:"datacenter,omitempty"`
	Namespace  string            `yaml:"namespace,omitempty"` // Consul Enterprise
	Partition  string            `yaml:"partition,omitempty"` // Consul Enterprise
	Tags       []string          `yaml:"tags,omitempty"`      // only instances that have all of these
	NodeMeta   map[string]string `yaml:"node_meta,omitempty"` // only nodes that have all of these
	// KV are the prefixes of the keys that are cached, see [Keys].
	KV []string `yaml:"kv,omitempty"`
	// Consistency says which server may answer: stale (any server, the
	// default), default (the leader) or consistent (the leader, after a round
	// with its peers).
	Consistency string `yaml:"consistency,omitempty"`
	// Near sorts instances by their distance from this node. With _agent it is
	// the agent that is asked.
	Near string `yaml:"near,omitempty"`

	// Blocking is how many blocking queries this source may have under way; 0
	// means 4096. Over plain HTTP each of them takes a connection. Then all
	// sources of this process together have at most 66 at one agent, whatever they
	// set here. If there are more watches than that, they share one query.
	// Where that fails, they take turns of a second.
	Blocking int `yaml:"blocking,omitempty"`

	Name      string        `yaml:"-"` // of the registry, for errors
	Documents bool          `yaml:"-"` // keep Consul's own JSON
	Timeout   time.Duration `yaml:"-"` // of one call that does not block; 0: only the call's context limits it
	// Wait is the longest time that a blocking query takes. It may be up to 55
	// s, which is also the default (0). A watch gives a sign of life at least
	// this often.
	Wait   time.Duration                            `yaml:"-"`
	Rate   float64                                  `yaml:"-"` // calls per second of all watches, for use without a cache, which has its own limiter; 0: unlimited
	Logger *slog.Logger                             `yaml:"-"` // nil: discard
	Trace  registry.Trace                           `yaml:"-"` // nil: off
	Inject func(ctx context.Context, h http.Header) `yaml:"-"` // adds trace headers; nil: none

	// Neighbors returns how many other nodes run on this machine. An agent counts their
	// connections together with ours. Nil: that is not known.
	Neighbors func() int `yaml:"-"`
}

func (o Options) withDefaults() Options {
	if len(o.Address) == 0 {
		o.Address = registry.Strings{defaultAddress}
	}
	o.Consistency = cmp.Or(o.Consistency, modeStale)
	o.Name = cmp.Or(o.Name, "consul")
	o.Wait = cmp.Or(o.Wait, maxWait)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o
}

// OfKeys returns the options without those that select and map services.
func (o Options) OfKeys() Options {
	o.Tags, o.NodeMeta, o.Near, o.Documents = nil, nil, "", false
	return o
}

// Addresses returns the base URLs of the agents, in the order in which they are
// tried.
func (o Options) Addresses() []string { return o.withDefaults().Address }

// Validate returns all mistakes at once. Each begins with its key. It reads the
// files that the options name.
func (o Options) Validate() error {
	o = o.withDefaults()
	errs := []error{o.fetch().Validate()}
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	switch o.Consistency {
	case modeStale, modeDefault, modeConsistent:
	default:
		bad("consistency: %q: stale, default or consistent expected", o.Consistency)
	}
	errs = append(errs, o.token().Check())
	for i, tag := range o.Tags {
		if tag == "" {
			bad("tags[%d]: empty; a tag expected", i)
		}
	}
	for i, prefix := range o.KV {
		if err := consulkv.CheckPrefix(prefix); err != nil {
			bad("kv[%d]: %w", i, err)
		}
	}
	for key := range o.NodeMeta {
		if key == "" || strings.Contains(key, ":") {
			bad("node_meta: key %q: not empty and without a colon expected", key)
		}
	}
	if o.Timeout < 0 {
		bad("timeout: %s is negative", o.Timeout)
	}
	if o.Wait < 0 || o.Wait > maxWait {
		bad("wait: %s: at most %s expected", o.Wait, maxWait)
	}
	if o.Blocking < 0 {
		bad("blocking: %d is negative", o.Blocking)
	}
	if o.Rate < 0 {
		bad("rate: %g is negative", o.Rate)
	}
	return errors.Join(errs...)
}

// Secret returns the token to send, or "" if there is none.
func (o *Options) Secret() (string, error) { return o.token().Get() }

func (o *Options) token() outbound.Secret { return outbound.Token("token", o.Token, o.TokenFile) }

func (o *Options) fetch() fetch.Options {
	return fetch.Options{
		Registry: o.Name, Address: o.Address, TLS: o.TLS,
		Trace: o.Trace, Inject: o.Inject, Logger: o.Logger, Final: onlyLeader,
	}
}

// onlyLeader reports whether the leader refuses a request because it gets too
// many. It is of no use to ask another server, because that would pass the
// request on to the leader.
func onlyLeader(status int, said string) bool {
	return status == http.StatusServiceUnavailable && strings.Contains(said, "can only be performed by the leader")
}

// mapping is part of the identity. It must rise when the same answer makes
// another record than before.
const mapping = 2

// identity returns a digest of everything that decides what the registry
// answers, and what record that makes.
func (o *Options) identity(token string) string {
	return outbound.Identity(
		mapping, o.Address, token, o.TLS, o.Datacenter, o.Namespace, o.Partition,
		o.Tags, o.NodeMeta, o.Near, o.Documents,
	)
}

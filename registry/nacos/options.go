package nacos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
)

const (
	defaultAddress = "http://127.0.0.1:8848"
	defaultPort    = "8848"
	defaultPath    = "/nacos"
	defaultGroup   = "DEFAULT_GROUP"
	publicSpace    = "public"

	minPoll = 100 * time.Millisecond

	// rpcOffset is what Nacos adds to its HTTP port to get the port of gRPC.
	rpcOffset = 1000

	// allGroups as Options.Group covers every group of the namespace.
	allGroups = "*"
)

// The values of Options.Transport.
const (
	transportAuto = "auto"
	transportGRPC = "grpc"
	transportHTTP = "http"
)

// Options configure a source. The tagged fields are keys of the registry's
// configuration. The program sets the others.
type Options struct {
	// Address names the servers of one cluster, tried in order. The scheme
	// http://, the port 8848 and the path /nacos are added where they are
	// missing. Empty: the local server.
	Address   registry.Strings `yaml:"address,omitempty"`
	Namespace string           `yaml:"namespace,omitempty"` // the id of the namespace; empty: public
	// Group is the group of the services. If it is empty or *, all groups are
	// covered, and names have the form GROUP@@service.
	Group        string    `yaml:"group,omitempty"`
	Clusters     []string  `yaml:"clusters,omitempty"` // only instances in these clusters; empty: all
	Username     string    `yaml:"username,omitempty"`
	Password     string    `yaml:"password,omitempty"`
	PasswordFile string    `yaml:"password_file,omitempty"` // read at each login, so that the password can be changed
	TLS          fetch.TLS `yaml:"tls,omitempty"`           // of both HTTP and gRPC, for addresses with https://
	// Transport is grpc (changes are pushed), http (changes are polled), or
	// auto, which takes HTTP as long as a server does not speak gRPC.
	Transport string        `yaml:"transport,omitempty"`
	GRPCPort  int           `yaml:"grpc_port,omitempty"` // 0: the port of the address + 1000
	Poll      time.Duration `yaml:"poll,omitempty"`      // the time between two polls of what is not pushed; 0: 10 s
	// ShareSecrets keeps the parts of MCP servers that may have secrets, such as
	// command lines. Every reader of the registry then gets them.
	ShareSecrets bool `yaml:"share_secrets,omitempty"`

	Kind      registry.Kind                            `yaml:"-"` // service, mcp or agent
	Name      string                                   `yaml:"-"` // of the registry, for errors
	Documents bool                                     `yaml:"-"` // keep Nacos's own JSON
	Timeout   time.Duration                            `yaml:"-"` // of one call; 0: only the call's context limits it
	Logger    *slog.Logger                             `yaml:"-"` // nil: discard
	Trace     registry.Trace                           `yaml:"-"` // nil: off
	Inject    func(ctx context.Context, h http.Header) `yaml:"-"` // adds trace headers; nil: none

	// PingFailed is called when the connection is lost or misses a sign of life. It must not block. nil: nobody is told.
	PingFailed func() `yaml:"-"`
	// Connected is called when a new connection works. It must not block. nil: nobody is told.
	Connected func() `yaml:"-"`
}

// Defaults returns the options that a configuration starts from.
func Defaults() Options { return Options{Group: defaultGroup} }

func (o Options) withDefaults() Options {
	if len(o.Address) == 0 {
		o.Address = registry.Strings{defaultAddress}
	}
	if o.PingFailed == nil {
		o.PingFailed = func() {}
	}
	if o.Connected == nil {
		o.Connected = func() {}
	}
	o.Namespace = cmp.Or(o.Namespace, publicSpace)
	o.Group = cmp.Or(o.Group, allGroups)
	o.Transport = cmp.Or(o.Transport, transportAuto)
	o.Poll = cmp.Or(o.Poll, 10*time.Second)
	o.Name = cmp.Or(o.Name, "nacos")
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o
}

// Validate returns all mistakes at once. Each begins with its key. It reads the
// files that the options name.
func (o Options) Validate() error {
	o = o.withDefaults()
	servers, err := o.servers()
	errs := []error{err}
	if err == nil {
		errs = append(errs, o.fetch(servers).Validate())
	}
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	switch o.Transport {
	case transportAuto, transportGRPC, transportHTTP:
	default:
		bad("transport: %q: auto, grpc or http expected", o.Transport)
	}
	errs = append(errs, outbound.CheckLogin(o.Username, o.password()))
	if o.Group != allGroups && strings.Contains(o.Group, "@@") {
		bad("group: %q: a group without @@ expected", o.Group)
	}
	for i, cluster := range o.Clusters {
		if cluster == "" || strings.Contains(cluster, ",") {
			bad("clusters[%d]: %q: the name of one cluster expected", i, cluster)
		}
	}
	if o.GRPCPort < 0 || o.GRPCPort > 65535 {
		bad("grpc_port: %d: a port from 1 to 65535 expected", o.GRPCPort)
	}
	if o.Poll < minPoll {
		bad("poll: %s: at least %s expected", o.Poll, minPoll)
	}
	if o.Timeout < 0 {
		bad("timeout: %s is negative", o.Timeout)
	}
	return errors.Join(errs...)
}

func (o *Options) password() outbound.Secret {
	return outbound.Password("password", o.Password, o.PasswordFile)
}

func (o *Options) fetch(servers []server) fetch.Options {
	f := fetch.Options{Registry: o.Name, TLS: o.TLS, Trace: o.Trace, Inject: o.Inject, Logger: o.Logger}
	for _, s := range servers {
		f.Address = append(f.Address, s.base)
	}
	return f
}

// A server is one server of the cluster.
type server struct {
	base string // the URL of its HTTP API
	http string // host and port of that
	rpc  string // host and port of its gRPC API
	tls  bool
}

// servers reads the addresses, and adds to each what is missing.
func (o *Options) servers() ([]server, error) {
	var out []server
	var errs []error
	for _, address := range o.Address {
		s, err := readServer(address, o.GRPCPort)
		if err != nil {
			errs = append(errs, fmt.Errorf("address: %w", err))
		}
		out = append(out, s)
	}
	return out, errors.Join(errs...)
}

func readServer(address string, rpcPort int) (server, error) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" {
		return server{}, fmt.Errorf("%q: a server like 10.0.0.1:8848 or https://nacos.example.com:8848/nacos expected",
			textfile.WithoutLogin(address))
	}
	if u.User != nil {
		return server{}, fmt.Errorf("%q: no user expected here, but in username and password", textfile.WithoutLogin(address))
	}
	if u.Port() == "" {
		u.Host = net.JoinHostPort(u.Hostname(), defaultPort)
	}
	if u.Path == "" {
		u.Path = defaultPath
	}
	port, err := strconv.Atoi(u.Port())
	if err != nil || port > 65535 {
		return server{}, fmt.Errorf("%q: a port from 1 to 65535 expected", address)
	}
	rpcPort = cmp.Or(rpcPort, port+rpcOffset)
	return server{
		base: u.String(), http: u.Host, tls: u.Scheme == "https",
		rpc: net.JoinHostPort(u.Hostname(), strconv.Itoa(rpcPort)),
	}, nil
}

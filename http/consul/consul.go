package consul

import (
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/internal/model/datacenter"
	"github.com/edgecache/edgecache/internal/model/unmatched"
	"github.com/edgecache/edgecache/registry"
)

// Options configure the face. The tagged fields are the section `consul` of the
// configuration.
type Options struct {
	Datacenter string `yaml:"datacenter"` // of this node, and of instances that do not come from Consul
	// Proxy names the registry whose Consul answers what this node does not. The
	// other values are ProxyOff, and ProxyOn for the only registry of type consul.
	Proxy string `yaml:"proxy"`
	// AllowStale says where the node ignores the parameter consistent: "services", or
	// "kv/" and the beginning of keys.
	AllowStale []string `yaml:"allow_stale"`

	Leaf     bool             `yaml:"-"` // the node can have no proxy
	Node     string           `yaml:"-"` // the node's name
	Version  string           `yaml:"-"` // of the program
	Upstream func() *Upstream `yaml:"-"` // the Consul that Proxy means at the moment; nil, or returns nil: the node only reads
	// Datacenters returns those that the node answers for at the moment. If it is nil,
	// that is Datacenter alone.
	Datacenters func() *datacenter.Map `yaml:"-"`
	// KeyStores returns the keys that the node caches at the moment; nil: none.
	KeyStores func() []KeyStore `yaml:"-"`
	// Waivers are tried with each entry of AllowStale that applies to a request.
	Waivers unmatched.Patterns[string] `yaml:"-"`
}

// These values of Options.Proxy are not names of registries.
const (
	ProxyOff = "off"
	ProxyOn  = "on"
)

// Defaults returns the options of a configuration that does not mention them.
func Defaults() Options { return Options{Datacenter: datacenter.Default, Proxy: ProxyOff} }

// Validate returns an error if the datacenter cannot have its name.
func (o Options) Validate() error {
	if err := datacenter.Check(o.Datacenter); err != nil {
		return fmt.Errorf("datacenter: %w", err)
	}
	return nil
}

// An api serves the routes.
type api struct {
	Options
	snapshots registry.Owner // keeps the parsed keys with their record
	made      atomic.Pointer[maker]
}

// New returns the face.
func New(o Options) face.Face {
	if o.Datacenters == nil {
		only := datacenter.New(o.Datacenter, "")
		o.Datacenters = func() *datacenter.Map { return only }
	}
	a := &api{Options: o}
	f := face.Face{Name: "consul", Rest: face.Route{Pattern: "/v1/{rest}", Serve: a.rest}}
	for _, r := range []struct {
		pattern string
		serve   func(c face.Call) error
	}{
		{"/v1/health/service/{service}", a.health},
		{"/v1/health/checks/{service}", a.checks},
		{"/v1/health/state/{state}", a.state},
		{"/v1/catalog/service/{service}", a.rows},
		{"/v1/catalog/services", a.services},
		{"/v1/catalog/nodes", a.nodes},
		{"/v1/catalog/node/{node}", a.node},
		{"/v1/catalog/datacenters", a.agentOr(a.datacenters)},
		{"/v1/agent/self", a.agentOr(a.self)},
		{"/v1/agent/host", a.agentOr(a.constant(map[string]any{"Host": map[string]any{"hostname": o.Node}}))},
		{"/v1/status/leader", a.agentOr(a.constant("127.0.0.1:8300"))},
		{"/v1/status/peers", a.agentOr(a.constant([]string{"127.0.0.1:8300"}))},
	} {
		f.Routes = append(f.Routes, face.Route{Method: "GET", Pattern: r.pattern, Serve: a.orForward(r.serve)})
	}
	return f
}

// constant serves the same answer each time.
func (a *api) constant(value any) func(face.Call) error {
	body := encode(value)
	return func(c face.Call) error {
		contact(c, 1, nil)
		return c.Write(nil, mediaTypeJSON, body)
	}
}

const mediaTypeJSON = "application/json"

// contact sets the headers that Consul's clients need. Without LastContact,
// the official client refuses the answer. from is nil if the answer does not
// come from a registry.
func contact(c face.Call, index uint64, from *registry.Answer) {
	age := time.Duration(0)
	if from != nil && from.Stale {
		age = max(from.Age, time.Millisecond)
	}
	c.SetNumber("X-Consul-Index", max(index, 1))
	c.SetNumber("X-Consul-Lastcontact", uint64(age.Milliseconds()))
	c.SetHeader("X-Consul-Knownleader", "true") // as from an agent's cache; some clients discard other answers
	c.SetHeader("X-Consul-Effective-Consistency", "stale")
	c.SetHeader("X-Cache", "HIT")
}

// refuse returns a failure in the form that Consul's clients show to people.
func refuse(status int, format string, args ...any) error {
	f := face.Fail(status, format, args...).(*face.Failure)
	f.Plain = true
	return f
}

// failure translates the error of a lookup.
func failure(err error) error {
	switch f, ok := errors.AsType[*face.Failure](err); {
	case ok:
		return f
	case errors.Is(err, registry.ErrDenied):
		return refuse(http.StatusForbidden, "Permission denied: %v", err)
	}
	return refuse(http.StatusInternalServerError, "%v", err)
}

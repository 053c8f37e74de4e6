package registry

import (
	"fmt"
	"slices"
	"strings"
)

// Health is the registry's opinion of an instance. The order of its values is
// not the order of severity; [Health.Within] compares them.
type Health uint8

// These are the values of Health. HealthUnknown means that the registry says
// nothing about it.
const (
	HealthUnknown Health = iota
	HealthPassing
	HealthWarning
	HealthDraining
	HealthCritical
	HealthMaintenance
)

var healthNames = [...]string{"unknown", "passing", "warning", "draining", "critical", "maintenance"}

func (h Health) String() string {
	if int(h) < len(healthNames) {
		return healthNames[h]
	}
	return fmt.Sprintf("health(%d)", uint8(h))
}

// ParseHealth returns the health with the given name, in any case. An empty name
// means unknown.
func ParseHealth(s string) (Health, error) {
	name := strings.ToLower(strings.TrimSpace(s))
	if name == "" {
		return HealthUnknown, nil
	}
	if i := slices.Index(healthNames[:], name); i >= 0 {
		return Health(i), nil
	}
	return 0, fmt.Errorf("health %q: one of %v expected", s, healthNames)
}

// An Endpoint is one way to reach an instance.
type Endpoint struct {
	Name     string // "grpc", "lan_ipv6"; "" if the only one
	Protocol string // tcp, udp, http, https, grpc, unix, sse, streamable-http, jsonrpc; "" unknown
	Address  string // IPv4, IPv6 without brackets, host name, socket path (unix)
	Port     uint16 // 0: the registry gives none
	TLS      bool
	URL      string // "" if the registry gives none
}

// A Span is a range of bytes inside Record.Document; zero if there is none.
type Span struct{ Off, Len uint32 }

// An Instance is one running copy of a service.
type Instance struct {
	ID         string     // unique in the record; address:port if the registry has none
	Endpoints  []Endpoint // at least one; [0] is the main one
	Weight     uint32     // hundredths: 100 is 1.0; 0 takes no traffic
	Priority   uint16     // lower first
	Health     Health
	Version    string
	Node       string // host, or the pod's node
	Region     string // for Consul, the datacenter
	Zone       string
	Tags       []string
	Metadata   Metadata
	Registered int64 // Unix ms; 0 unknown
	Raw        Span  // the instance's own JSON inside Record.Document
}

// DefaultWeight is the weight, in hundredths, of an instance whose registry
// gives none.
const DefaultWeight = 100

// Main returns the main endpoint; the zero Endpoint if there is none.
func (in *Instance) Main() Endpoint {
	if len(in.Endpoints) == 0 {
		return Endpoint{}
	}
	return in.Endpoints[0]
}

// Endpoint returns the position of the endpoint with the given name, or -1.
func (in *Instance) Endpoint(name string) int {
	return slices.IndexFunc(in.Endpoints, func(e Endpoint) bool { return e.Name == name })
}

package nacos

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/internal/jsonarray"
)

// A state is what Nacos says about a service at one moment.
type state struct {
	hosts []byte // the JSON array of its instances, as it came
	at    uint64 // when the server gave it, in Unix ms of its clock; 0: it does not say
}

// A host is what the adapter reads of an instance in Nacos's JSON.
type host struct {
	IP          string
	Port        int
	Weight      *float64
	Healthy     *bool
	Enabled     *bool
	ClusterName string
	Metadata    map[string]string
}

// An unreadableError says why nothing of a service can be read, although the
// answer as a whole is sound.
type unreadableError struct{ error }

func (e *unreadableError) Unwrap() error { return e.error }

// parse makes a record of a state. It leaves out instances, and parts of them,
// that cannot be read, and lists them as data errors. It returns an error if the state
// as a whole is broken, and an [unreadableError] if there are instances but none
// can be read.
func parse(st state, name string) (*registry.Record, error) {
	rec := &registry.Record{Key: registry.Key{Name: name}, Wishes: registry.NoWishes}
	var raws []string
	err := jsonarray.Each(st.hosts, func(i int, at registry.Span, h *host, wrong error) {
		raws = append(raws, string(st.hosts[at.Off:at.Off+at.Len]))
		where := fmt.Sprintf("hosts[%d]", i)
		if h.IP != "" {
			where = "instance " + h.id()
		}
		var in registry.Instance
		if wrong == nil {
			in, wrong = h.instance(func(part string, err error) {
				rec.DataErrors = append(rec.DataErrors, registry.DataError{Where: where + ": " + part, Err: err})
			})
		}
		if wrong != nil {
			rec.DataErrors = append(rec.DataErrors, registry.DataError{Where: where, Err: wrong})
			return
		}
		in.Raw = at
		rec.Instances = append(rec.Instances, in)
	})
	if err != nil {
		return nil, err
	}
	// Nacos keeps instances in no order, and each server has its own.
	slices.SortFunc(rec.Instances, func(a, b registry.Instance) int { return cmp.Compare(a.ID, b.ID) })
	rec.Revision = registry.Revision{Token: digest(raws)}
	if err := rec.Check(); err != nil {
		return nil, &unreadableError{err}
	}
	return rec, nil
}

// digest returns a text that changes with the set of instances, but not with
// their order.
func digest(raws []string) string {
	slices.Sort(raws)
	sum := sha256.New()
	for _, raw := range raws {
		_, _ = fmt.Fprintf(sum, "%d %s", len(raw), raw) // a hash takes everything
	}
	return base64.RawURLEncoding.EncodeToString(sum.Sum(nil)[:12])
}

// id returns the address and the port, which are unique in a cluster, and the
// cluster unless it is the default. Only some versions of Nacos give ids, and
// these have the same parts.
func (h *host) id() string {
	id := net.JoinHostPort(h.IP, strconv.Itoa(h.Port))
	if h.inDefaultCluster() {
		return id
	}
	return id + "@" + h.ClusterName
}

func (h *host) inDefaultCluster() bool { return h.ClusterName == "" || h.ClusterName == "DEFAULT" }

// instance returns the instance. It calls dataError for each part that it leaves out.
func (h *host) instance(dataError func(part string, err error)) (registry.Instance, error) {
	switch {
	case h.IP == "":
		return registry.Instance{}, errors.New("field ip is missing")
	case h.Port < 0 || h.Port > math.MaxUint16:
		return registry.Instance{}, fmt.Errorf("a port from 0 to 65535 expected, found %d", h.Port)
	}
	weight, err := h.weight()
	if err != nil {
		dataError("weight", err)
	}
	region, zone := h.place()
	return registry.Instance{
		ID: h.id(), Weight: weight, Health: h.health(), Version: h.Metadata["version"], Region: region, Zone: zone,
		Endpoints: []registry.Endpoint{{Address: h.IP, Port: uint16(h.Port), TLS: h.Metadata["secure"] == "true"}},
		Metadata:  registry.MetadataOf(h.Metadata),
	}, nil
}

// weight returns the weight in hundredths.
func (h *host) weight() (uint32, error) {
	switch {
	case h.Weight == nil:
		return registry.DefaultWeight, nil
	case *h.Weight == 0:
		return 0, nil
	case *h.Weight < 0 || *h.Weight > 1e6:
		return registry.DefaultWeight, fmt.Errorf("a number from 0 to 1000000 expected, found %g", *h.Weight)
	}
	return max(1, uint32(math.Round(*h.Weight*100))), nil // a small weight still takes traffic
}

func (h *host) health() registry.Health {
	switch {
	case h.Enabled != nil && !*h.Enabled:
		return registry.HealthMaintenance
	case h.Healthy == nil:
		return registry.HealthUnknown
	case !*h.Healthy:
		return registry.HealthCritical
	}
	return registry.HealthPassing
}

// place returns the region and the zone from the metadata. An instance without
// a zone there is in the zone that its cluster names, because clients of Nacos
// prefer instances of their own cluster.
func (h *host) place() (region, zone string) {
	zone = cmp.Or(h.Metadata["zone"], h.Metadata["availability_zone"], h.Metadata["az"])
	if zone == "" && !h.inDefaultCluster() {
		zone = h.ClusterName
	}
	return h.Metadata["region"], zone
}

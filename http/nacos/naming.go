package nacos

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/registry"
)

const (
	defaultCluster = "DEFAULT"
	mostNames      = 4 * registry.MaxName // bytes of the names in a request
)

// A service is what a client asks for.
type service struct {
	Namespace, GroupName, ServiceName string
	Clusters                          string // separated by commas; "": all
}

func (s *service) size() int {
	return len(s.Namespace) + len(s.GroupName) + len(s.ServiceName) + len(s.Clusters)
}

func (s *service) check() error {
	if s.ServiceName == "" || strings.Contains(s.ServiceName, groupEnd) || strings.Contains(s.GroupName, groupEnd) {
		return refuse(http.StatusBadRequest, "serviceName and groupName without %s expected", groupEnd)
	}
	if s.size() > mostNames {
		return refuse(http.StatusBadRequest, "the names have %d bytes, the most is %d", s.size(), mostNames)
	}
	s.GroupName = cmp.Or(s.GroupName, defaultGroup)
	return nil
}

// A host is an instance in the words of Nacos.
type host struct {
	InstanceID  string            `json:"instanceId,omitempty"`
	IP          string            `json:"ip"`
	Port        uint16            `json:"port"`
	Weight      float64           `json:"weight"`
	Healthy     bool              `json:"healthy"`
	Enabled     bool              `json:"enabled"`
	Ephemeral   bool              `json:"ephemeral"`
	ClusterName string            `json:"clusterName"`
	ServiceName string            `json:"serviceName"`
	Metadata    map[string]string `json:"metadata"`
}

// query answers a ServiceQueryRequest.
func (c *call) query(body []byte) (fields, error) {
	var q struct {
		service
		Cluster     string
		HealthyOnly bool
	}
	if err := decode(body, &q); err != nil {
		return nil, err
	}
	q.Clusters = q.Cluster
	if err := q.check(); err != nil {
		return nil, err
	}
	hosts, err := c.lookup(q.service, q.HealthyOnly)
	if err != nil {
		return nil, err
	}
	return fields{"serviceInfo": q.info(hosts)}, nil
}

// lookup is hosts for a client that waits for the answer. In an outage, a service that
// Nacos did not list before has no instances: Dubbo starts only if it gets that answer.
// It is never pushed, because the subscriber may know better.
func (c *call) lookup(s service, healthyOnly bool) (json.RawMessage, error) {
	hosts, _, err := c.hosts(s, healthyOnly)
	if _, down := errors.AsType[*registry.LookupError](err); down && (isDead(err) || s.isDubbos()) && c.unlisted(s) {
		return json.RawMessage("[]"), nil
	}
	return hosts, err
}

// isDead tells a Nacos that refuses or fails from one that is only slow, and may have new services.
func isDead(err error) bool {
	return errors.Is(err, registry.ErrRegistryFailed) && !errors.Is(err, registry.ErrRateLimited)
}

// isDubbos reports whether Dubbo asks for the name at its start, whether it exists or not.
func (s *service) isDubbos() bool {
	return s.ServiceName == "Dubbo-Nacos-Test" || strings.HasPrefix(s.ServiceName, "providers:")
}

// hosts returns the instances of a service as JSON. As in Nacos, a service that does
// not exist has none, and disabled ones are left out. by says how
// the filters have judged.
func (c *call) hosts(s service, healthyOnly bool) (_ json.RawMessage, by judged, err error) {
	defer c.server.guard(&err)
	sel := registry.Select{Health: registry.HealthMaintenance}
	if healthyOnly {
		sel.Health = registry.HealthWarning
	}
	out, err := c.find(registry.KindService, s.Namespace, s.GroupName, s.ServiceName, sel)
	if errors.Is(err, registry.ErrNotFound) {
		return json.RawMessage("[]"), judged{unsteady: errors.Is(err, errHiddenForNow)}, nil
	}
	if err != nil {
		return nil, by, err
	}
	rec, hosts, clusters := out.Record, []host{}, strings.Split(s.Clusters, ",")
	own := c.places.isNacos(rec.Key.Registry)
	if out.Selection.DropStandbys(rec); !own { // in Nacos itself, an address may be in several clusters
		addresses.DropRepeats(rec, &out.Selection)
	}
	out.Selection.Expand(rec)
	for _, i := range out.Selection.Picks {
		in := &rec.Instances[i]
		h := hostOf(in, s)
		if own {
			h.fromNacos(in, rec)
		} else {
			h.describe(in)
		}
		if in.Health != registry.HealthMaintenance && (s.Clusters == "" || slices.Contains(clusters, h.ClusterName)) {
			hosts = append(hosts, h)
		}
	}
	list, err := json.Marshal(hosts)
	return list, judged{out.Index, len(out.Unfiltered()) > 0, out.Selection.Unsteady}, err
}

// judged says how filters have judged a lookup.
type judged struct {
	index      uint64 // moves with their verdict, unless that is left to chance
	unfiltered bool   // one has failed, and was skipped
	unsteady   bool   // one may judge otherwise later
}

func hostOf(in *registry.Instance, s service) host {
	at := addresses.FromURL(in.Main())
	h := host{
		InstanceID: in.ID, IP: at.Address, Port: at.Port, Weight: float64(in.Weight) / registry.DefaultWeight,
		Healthy: in.Health.Within(registry.HealthWarning), Enabled: true, Ephemeral: true,
		ClusterName: defaultCluster, ServiceName: s.GroupName + groupEnd + s.ServiceName, Metadata: map[string]string{},
	}
	for key, value := range in.Metadata.All() {
		h.Metadata[key] = value
	}
	return h
}

// fromNacos adds what only Nacos says of an instance. The record may have no document.
func (h *host) fromNacos(in *registry.Instance, rec *registry.Record) {
	if cluster, ok := strings.CutPrefix(in.ID, net.JoinHostPort(h.IP, strconv.Itoa(int(h.Port)))+"@"); ok {
		h.ClusterName = cluster
	}
	own := struct {
		InstanceID string
		Weight     float64
		Ephemeral  bool
	}{fmt.Sprintf("%s#%d#%s#%s", h.IP, h.Port, h.ClusterName, h.ServiceName), h.Weight, true}
	if at := in.Raw; at.Len > 0 && int(at.Off+at.Len) <= len(rec.Document) {
		_ = json.Unmarshal(rec.Document[at.Off:at.Off+at.Len], &own) // what cannot be read stays as it is
	}
	h.InstanceID, h.Ephemeral = own.InstanceID, own.Ephemeral
	if own.Weight >= 0 && !rec.IsReweighted() {
		h.Weight = own.Weight
	}
}

// describe puts what Nacos has no field for into the metadata, under the keys that
// Spring Cloud reads.
func (h *host) describe(in *registry.Instance) {
	more := map[string]string{"version": in.Version, "region": in.Region, "zone": in.Zone}
	if in.Main().TLS {
		more["secure"] = "true"
	}
	for key, value := range more {
		if _, has := h.Metadata[key]; !has && value != "" {
			h.Metadata[key] = value
		}
	}
}

// info returns the description of a service. Clients ignore one whose time is before
// that of the last, which may have come from another server.
func (s *service) info(hosts json.RawMessage) fields {
	return fields{
		"name": s.ServiceName, "groupName": s.GroupName, "clusters": s.Clusters, "hosts": hosts, "lastRefTime": time.Now().UnixMilli(),
		"cacheMillis": 10000, "checksum": "", "allIps": false, "reachProtectionThreshold": false, "valid": true,
	}
}

// A listQuery asks for a page of the services of a group.
type listQuery struct {
	Namespace, GroupName, Selector string
	PageNo, PageSize               int32
}

// list answers a ServiceListRequest.
func (c *call) list(body []byte) (fields, error) {
	var q listQuery
	if err := decode(body, &q); err != nil {
		return nil, err
	}
	return c.page(q, "serviceNames")
}

// page returns the count of all services, and the names of a page in the given field.
func (c *call) page(q listQuery, field string) (fields, error) {
	if q.Selector != "" {
		return nil, unserved("a list without a selector expected")
	}
	if err := c.checkListed(q.Namespace, q.GroupName); err != nil {
		return nil, err
	}
	names, err := c.names(registry.KindService, q.Namespace, q.GroupName)
	if err != nil {
		return nil, err
	}
	size, all := int64(max(q.PageSize, 0)), int64(len(names))
	from := min(int64(max(q.PageNo, 1)-1)*size, all)
	return fields{"count": all, field: append([]string{}, names[from:min(from+size, all)]...)}, nil
}

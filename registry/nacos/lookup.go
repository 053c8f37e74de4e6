package nacos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// Lookup returns the record of a name, as [registry.Source] says.
func (s *Source) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	srv, ok := s.options.service(name)
	if !ok {
		return nil, s.notFound(name)
	}
	began := time.Now()
	st, err := s.ask(ctx, srv)
	if err != nil {
		return nil, err
	}
	rec, err := s.record(ctx, st, name, began)
	switch {
	case err != nil:
		return nil, err
	case rec == nil:
		return nil, s.notFound(name)
	case have != nil && have.Revision.Token == rec.Revision.Token && !rec.Revision.Incomplete():
		return nil, registry.ErrNotModified
	}
	return rec, nil
}

// Excludes implements [registry.Excluder].
func (s *Source) Excludes(name string) bool {
	_, ok := s.options.service(name)
	return !ok
}

// NameEndingIn returns a name that the source does not exclude, for the engine's checks.
func (s *Source) NameEndingIn(word string) string {
	if s.options.Group == allGroups {
		return defaultGroup + groupEnd + word
	}
	return word
}

func (s *Source) notFound(name string) error {
	return fmt.Errorf("registry %s: service %q: %w", s.options.Name, name, registry.ErrNotFound)
}

// record makes a record of a state, or returns nil if the service does not
// exist. Nacos gives a service that does not exist the same state as one
// without instances, so the list of names decides. Began is when the state was
// asked for.
func (s *Source) record(ctx context.Context, st state, name string, began time.Time) (*registry.Record, error) {
	rec, err := parse(st, name)
	if err != nil {
		_, odd := errors.AsType[*unreadableError](err)
		return nil, &registry.UpstreamError{Registry: s.options.Name, Status: http.StatusOK, NameOnly: odd, Err: fmt.Errorf("service %q: %w", name, err)}
	}
	if len(rec.Instances) == 0 {
		exists, err := s.exists(ctx, name, began)
		if err != nil || !exists {
			return nil, err
		}
	}
	if s.options.Documents {
		rec.Document, rec.MediaType = st.hosts, "application/json"
	} else {
		for i := range rec.Instances {
			rec.Instances[i].Raw = registry.Span{}
		}
	}
	return rec, nil
}

// A serviceRequest has the fields of all requests about services.
type serviceRequest struct {
	Namespace   string `json:"namespace"`
	GroupName   string `json:"groupName"`
	ServiceName string `json:"serviceName,omitempty"`
	Cluster     string `json:"cluster,omitempty"`   // of a query
	Clusters    string `json:"clusters,omitempty"`  // of a subscription
	Subscribe   bool   `json:"subscribe,omitempty"` // of a subscription
	PageNo      int    `json:"pageNo,omitempty"`    // of a list
	PageSize    int    `json:"pageSize,omitempty"`  // of a list
}

// A serviceInfo is Nacos's description of a service.
type serviceInfo struct {
	Name        string
	GroupName   string
	Hosts       json.RawMessage
	LastRefTime uint64
}

// state returns the state that the description gives.
func (i *serviceInfo) state() (state, error) {
	if i == nil || len(i.Hosts) == 0 {
		return state{}, errors.New("the answer has no field hosts")
	}
	return state{hosts: i.Hosts, at: i.LastRefTime}, nil
}

// service returns the service that the description is about.
func (i *serviceInfo) service() service {
	if group, name, found := strings.Cut(i.Name, groupEnd); found {
		return service{group, name}
	}
	return service{i.GroupName, i.Name}
}

// ask returns the present state of a service.
func (s *Source) ask(ctx context.Context, srv service) (st state, err error) {
	err = s.choose(ctx, func(ctx context.Context) error {
		var answer struct{ ServiceInfo *serviceInfo }
		err := s.client.call(ctx, "ServiceQueryRequest", serviceRequest{
			Namespace: s.options.Namespace, GroupName: srv.group, ServiceName: srv.name, Cluster: strings.Join(s.options.Clusters, ","),
		}, &answer)
		if err == nil {
			st, err = answer.ServiceInfo.state()
		}
		return s.client.upstream(ctx, err)
	}, func(ctx context.Context) error {
		st, err = s.askHTTP(ctx, srv)
		return err
	})
	return st, err
}

// instanceAPIs are the places of instances in the HTTP API, newest first. What a
// server does not have or has turned off gets the status 404 or 410.
var instanceAPIs = []struct {
	path   string
	inData bool // the answer is in the field data
	isList bool // the answer has only the instances
}{
	{"/v3/client/ns/instance/list", true, true},
	{"/v2/ns/instance/list", true, false},
	{"/v1/ns/instance/list", false, false},
}

// allClusters is an empty list that is no empty text. For that, v3 of Nacos 3.0 and 3.1
// would answer with the cluster DEFAULT alone.
const allClusters = ","

func (s *Source) askHTTP(ctx context.Context, srv service) (state, error) {
	query := url.Values{"namespaceId": {s.options.Namespace}, "groupName": {srv.group}, "serviceName": {srv.name}}
	if len(s.options.Clusters) > 0 {
		clusters := strings.Join(s.options.Clusters, ",")
		query["clusterName"], query["clusters"] = []string{clusters}, []string{clusters} // v3 and v2, v1
	}
	for i := int(s.api.Load()); i < len(instanceAPIs); i++ {
		api := instanceAPIs[i]
		query := maps.Clone(query)
		if api.isList && len(s.options.Clusters) == 0 {
			query.Set("clusterName", allClusters)
		}
		var said json.RawMessage
		err := s.client.getJSON(ctx, api.path, query, api.inData, &said)
		if errors.Is(err, registry.ErrNotFound) {
			continue
		}
		if err != nil {
			return state{}, err
		}
		s.api.Store(int32(i))
		if api.isList {
			return state{hosts: said}, nil
		}
		var info serviceInfo
		if err = json.Unmarshal(said, &info); err != nil {
			return state{}, s.client.upstream(ctx, fmt.Errorf("%s: %w", api.path, err))
		}
		st, err := info.state()
		return st, s.client.upstream(ctx, err)
	}
	s.api.Store(0) // the servers may have been replaced by newer ones
	return state{}, s.noAPI()
}

func (s *Source) noAPI() error {
	return &registry.UpstreamError{Registry: s.options.Name, Status: http.StatusNotFound,
		Err: errors.New("the server has no API of Nacos; an address like http://10.0.0.1:8848/nacos expected")}
}

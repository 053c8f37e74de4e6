package consul_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul"
)

// An agent is a real Consul. In development mode it is a server as well, and
// keeps its catalog in memory only.
type agent struct {
	*testkit.Consul
	t    testing.TB
	http http.Client

	mu       sync.Mutex                     // protects the fields below
	services map[string][]registry.Instance // what the suite has put
	down     bool                           // the agent is cut off, and changes have to wait for the repair
}

func startAgent(t testing.TB, args ...string) *agent {
	t.Helper()
	a := newAgent(t, append([]string{"-dev", "-node", "real"}, args...)...)
	a.Start()
	// So the index is always lower after a restart than before.
	for n := range 40 {
		a.register(registration{"Node": "bump", "Address": "10.1.1.1", "NodeMeta": map[string]string{"n": fmt.Sprint(n)}})
	}
	return a
}

// newAgent returns an agent that has not been started.
func newAgent(t testing.TB, args ...string) *agent {
	t.Helper()
	return &agent{Consul: testkit.NewConsul(t, args...), t: t, services: map[string][]registry.Instance{},
		http: http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: deadline}}
}

func (a *agent) options() consul.Options {
	return consul.Options{Name: "consul", Address: registry.Strings{a.URL()}, Timeout: deadline}
}

// call sends a request to the API, and returns the body of its answer.
func (a *agent) call(method, path string, body any) ([]byte, error) {
	data, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequest(method, a.URL()+path, bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	req.Header.Set("X-Consul-Token", a.Token)
	res, err := a.http.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s: %s", method, path, res.Status, text)
	}
	return text, err
}

// send sends one write.
func (a *agent) send(path string, body any) []byte {
	text, err := a.call(http.MethodPut, path, body)
	if err != nil {
		a.t.Error(err)
	}
	return text
}

// A registration is the body of a write to the catalog. Such a write is
// complete when it returns, while a write to the agent has only begun.
type registration map[string]any

func (a *agent) register(r registration) { a.send("/v1/catalog/register", r) }

func (a *agent) putService(name string, list []registry.Instance) {
	node := "node-" + name
	var keep []string
	for _, in := range list {
		e := in.Main()
		keep = append(keep, in.ID)
		a.register(registration{"Node": node, "Address": "10.9.9.9",
			"Service": map[string]any{"ID": in.ID, "Service": name, "Address": e.Address, "Port": e.Port}})
	}
	text, err := a.call(http.MethodGet, "/v1/catalog/node/"+url.PathEscape(node), nil)
	if err != nil {
		a.t.Error(err)
		return
	}
	var have struct{ Services map[string]any }
	if err := json.Unmarshal(text, &have); err != nil {
		a.t.Error(err)
	}
	for id := range have.Services {
		if !slices.Contains(keep, id) {
			a.send("/v1/catalog/deregister", registration{"Node": node, "ServiceID": id})
		}
	}
}

// set changes a service for the suite, at once or when the agent is repaired.
func (a *agent) set(name string, list []registry.Instance) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.services[name] = list; !a.down {
		a.putService(name, list)
	}
}

func (a *agent) setDown(down bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.down = down; !down {
		a.restoreLocked()
	}
}

func (a *agent) restoreLocked() {
	for name, list := range a.services {
		a.putService(name, list)
	}
}

// reset restarts Consul, so that its index begins again, and then puts all
// services again.
func (a *agent) reset(remove ...string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.Kill()
	for _, name := range remove {
		delete(a.services, name)
	}
	a.Start()
	a.restoreLocked()
}

// clear removes what the suite has put.
func (a *agent) clear() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for name := range a.services {
		a.send("/v1/catalog/deregister", registration{"Node": "node-" + name})
	}
	clear(a.services)
}

// names leaves out the service that Consul registers for itself.
func names(list []string) []string {
	return slices.DeleteFunc(list, func(n string) bool { return n == "consul" || strings.HasPrefix(n, "bump") })
}

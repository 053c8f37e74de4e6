package e2e_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// An upstream is a registry that answers JSON: the names under /names, all
// records under /all, and each record under /s/.
type upstream struct {
	*httptest.Server

	mu       sync.Mutex                               // protects the fields below
	services map[string][]string                      // ids of the instances, by the service's name
	calls    map[string]int                           // number of requests, by their path
	fault    func(http.ResponseWriter, *http.Request) // if set, it answers every request
	version  int                                      // if not 0, it is in the metadata of each instance
	padding  string                                   // is in the metadata together with version
}

func newUpstream(t *testing.T) *upstream {
	t.Helper()
	u := &upstream{services: map[string][]string{}, calls: map[string]int{}}
	u.Server = httptest.NewServer(u)
	t.Cleanup(func() {
		u.CloseClientConnections()
		u.Close()
	})
	return u
}

func (u *upstream) set(name string, ids ...string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.services[name] = ids
}

func (u *upstream) remove(name string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.services, name)
}

// setFault lets f answer every request. With nil, the registry answers again
// itself.
func (u *upstream) setFault(f func(http.ResponseWriter, *http.Request)) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.fault = f
}

// holdAfter lets the registry give this number of answers, and makes further requests
// wait until release is called.
func (u *upstream) holdAfter(answers int64) (release func()) {
	var asked atomic.Int64
	released := make(chan struct{})
	u.setFault(func(w http.ResponseWriter, r *http.Request) {
		if asked.Add(1) > answers {
			select {
			case <-released:
			case <-r.Context().Done():
			}
		}
		u.answer(w, r)
	})
	return func() { close(released) }
}

// count returns how often a path was asked for.
func (u *upstream) count(path string) int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.calls[path]
}

func (u *upstream) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	u.mu.Lock()
	u.calls[r.URL.Path]++
	fault := u.fault
	u.mu.Unlock()
	if fault != nil {
		fault(w, r)
		return
	}
	u.answer(w, r)
}

// answer is how the registry answers when it has no fault.
func (u *upstream) answer(w http.ResponseWriter, r *http.Request) {
	u.mu.Lock()
	defer u.mu.Unlock()
	var body any
	name, one := strings.CutPrefix(r.URL.Path, "/s/")
	switch {
	case one && u.services[name] == nil:
		http.NotFound(w, r)
		return
	case one:
		body = u.recordLocked(name)
	case r.URL.Path == "/names":
		body = slices.Collect(maps.Keys(u.services))
	default:
		records := []any{}
		for name := range u.services {
			records = append(records, u.recordLocked(name))
		}
		body = object{"services": records}
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(body) // the client may have gone
}

func (u *upstream) recordLocked(name string) object {
	instances := []object{}
	for i, id := range u.services[name] {
		in := object{"id": id, "address": fmt.Sprintf("10.2.0.%d", i+1), "port": 80}
		if u.version > 0 {
			in["metadata"] = map[string]string{"version": fmt.Sprint(u.version), "padding": u.padding}
		}
		instances = append(instances, in)
	}
	return object{"name": name, "instances": instances}
}

// setVersion changes the metadata of all instances.
func (u *upstream) setVersion(version int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.version, u.padding = version, strings.Repeat("x", 3<<10)
}

package docker_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

// An engine answers the two requests of the adapter from memory. The conformance suite
// needs hundreds of containers at addresses of its choice, which a real one is too slow for.
type engine struct {
	socket string
	server *httptest.Server
	labels int // how many further labels each container gets

	mu       sync.Mutex // protects the fields below
	failure  string
	services map[string]map[string]object // the containers by service and id
	events   []string
	changed  chan struct{} // closed and replaced at each event
}

func newEngine(t testing.TB) *engine {
	dir, err := os.MkdirTemp("", "engine") // t.TempDir can be too long for the path of a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	e := &engine{socket: filepath.Join(dir, "socket"), services: map[string]map[string]object{}, changed: make(chan struct{})}
	listener, err := net.Listen("unix", e.socket)
	if err != nil {
		t.Fatal(err)
	}
	e.server = &httptest.Server{Listener: listener, Config: &http.Server{Handler: e}}
	e.server.Start()
	return e
}

func (e *engine) close() {
	e.fail("break")
	e.server.Close()
}

// put gives a service a container for each instance, and one that has stopped.
func (e *engine) put(name string, instances ...registry.Instance) {
	containers := map[string]object{}
	add := func(key, state string, at registry.Endpoint) {
		id := fmt.Sprintf("%x", sha256.Sum256([]byte(name+" "+key)))
		labels := object{serviceLabel: name}
		for i := range e.labels {
			labels[fmt.Sprint("org.example.label.", i)] = id
		}
		containers[id] = object{"Id": id, "State": state, "Labels": labels, "Ports": []object{{"PrivatePort": at.Port, "Type": "tcp"}},
			"NetworkSettings": object{"Networks": object{"bridge": object{"IPAddress": at.Address}}}}
	}
	for _, in := range instances {
		add(in.ID, "running", in.Endpoints[0])
	}
	if len(instances) == 0 {
		add("", "exited", registry.Endpoint{})
	}
	e.replace(name, containers)
}

func (e *engine) remove(name string) { e.replace(name, nil) }

func (e *engine) replace(name string, containers map[string]object) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, id := range slices.AppendSeq(slices.Collect(maps.Keys(e.services[name])), maps.Keys(containers)) {
		e.events = append(e.events, fmt.Sprintf(`{"Type":"container","Actor":{"ID":%q}}`+"\n", id))
	}
	e.services[name] = containers
	close(e.changed)
	e.changed = make(chan struct{})
}

// reset removes services without an event, and forgets all events.
func (e *engine) reset(remove ...string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, name := range remove {
		delete(e.services, name)
	}
	clear(e.events)
}

func (e *engine) fail(how string) {
	e.mu.Lock()
	ends := how != "" || e.failure == "hang"
	e.failure = how
	e.mu.Unlock()
	if ends {
		e.server.CloseClientConnections()
	}
}

func (e *engine) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	e.mu.Lock()
	failure := e.failure
	e.mu.Unlock()
	switch {
	case failure == "break":
		panic(http.ErrAbortHandler)
	case failure == "hang":
		<-r.Context().Done()
	case failure == "garble":
		_, _ = io.WriteString(w, "<p>garbage\x00\xff\n")
	case r.URL.Path == "/events":
		e.stream(w, r)
	case failure == "truncate":
		text := e.list(r)
		_, _ = w.Write(text[:len(text)/2])
	default:
		_, _ = w.Write(e.list(r))
	}
}

func (e *engine) list(r *http.Request) []byte {
	var filters struct{ ID, Label []string }
	_ = json.Unmarshal([]byte(r.FormValue("filters")), &filters) // without labels, the next line fails the request
	_, wanted, one := strings.Cut(filters.Label[0], "=")
	e.mu.Lock()
	defer e.mu.Unlock()
	list := []object{}
	for name, containers := range e.services {
		for id, c := range containers {
			if (!one || name == wanted) && (filters.ID == nil || slices.Contains(filters.ID, id)) {
				list = append(list, c)
			}
		}
	}
	text, _ := json.Marshal(list) // it has only texts and numbers
	return text
}

func (e *engine) stream(w http.ResponseWriter, r *http.Request) {
	for sent := 0; r.Context().Err() == nil; {
		e.mu.Lock()
		text, changed := strings.Join(e.events[sent:], ""), e.changed
		sent = len(e.events)
		e.mu.Unlock()
		_, _ = io.WriteString(w, text)
		_ = http.NewResponseController(w).Flush()
		select {
		case <-changed:
		case <-r.Context().Done():
		}
	}
}

package demo

import (
	"encoding/json"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/registry/consul/consultest"
)

// An inventory is a registry with a JSON format of its own, as companies build
// them. It announces no changes. Below /shop, it is also the API behind the mirror.
type inventory struct {
	fleet   *fleet
	stock   atomic.Int64
	wrong   atomic.Bool // see script.wrong
	address string
	server  *http.Server // nil: it is stopped
	serving sync.WaitGroup
}

// A host is an instance in the inventory's format.
type host struct {
	Addr string `json:"addr"`
	AZ   string `json:"az"`
	Up   bool   `json:"up"`
}

// Start makes the inventory answer, at the address that it had before.
func (in *inventory) Start() error {
	l, err := net.Listen("tcp", in.address)
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /apps", in.list)
	mux.HandleFunc("GET /apps/{name}", in.app)
	mux.HandleFunc("GET /shop/item", func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, map[string]string{"name": "lamp"}) })
	mux.HandleFunc("GET /shop/stock", func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, in.stock.Load()) })
	server := &http.Server{Handler: mux, ReadHeaderTimeout: time.Minute}
	in.address, in.server = l.Addr().String(), server
	in.serving.Go(func() { _ = server.Serve(l) }) // it returns when Stop closes it
	return nil
}

// Stop closes the listener and all connections.
func (in *inventory) Stop() {
	if in.server != nil {
		_ = in.server.Close() // nobody could do anything about an error
		in.server = nil
		in.serving.Wait()
	}
}

func (in *inventory) URL() string { return "http://" + in.address }

func (in *inventory) list(w http.ResponseWriter, _ *http.Request) {
	var names []string
	for _, s := range fleetServices {
		names = append(names, s.name)
	}
	writeJSON(w, names)
}

func (in *inventory) app(w http.ResponseWriter, r *http.Request) {
	var hosts []host
	isWrong := in.wrong.Load() && r.PathValue("name") == tourService
	for _, i := range in.fleet.service(r.PathValue("name")) {
		hosts = append(hosts, host{addressOf(i), i.Meta["zone"], i.Check.Status == consultest.Passing && !isWrong})
	}
	if hosts == nil {
		http.NotFound(w, r)
		return
	}
	writeJSON(w, hosts)
}

func addressOf(i consultest.Instance) string {
	return net.JoinHostPort(i.Address, strconv.Itoa(int(i.Port)))
}

func writeJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // it fails only if the client has left
}

//go:build linux

package promises_test

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync"

	"github.com/edgecache/edgecache/internal/testkit/dockerd"
)

// A dockerEngine has one container for each name, on a network with the addresses of stamps.
// That network exists only in the engine's own namespace.
type dockerEngine struct {
	*dockerd.Engine
	containers map[string]string // by name of the service
	connected  map[string]bool   // by name of the container

	// moving keeps lists waiting while a container gets another address. That takes two
	// steps in Docker, and the history knows no state between two versions.
	moving sync.RWMutex
}

const stampNetwork = "stamps"

func openDocker(r *run) *server {
	e := &dockerEngine{Engine: dockerd.Start(r.t)}
	prepare := func() {
		e.containers, e.connected = map[string]string{}, map[string]bool{}
		subnet := object{"Subnet": "127.0.0.0/8", "Gateway": "127.255.255.254"}
		r.must(e.Call("POST /networks/create", object{"Name": stampNetwork, "IPAM": object{"Config": []object{subnet}}}, nil))
	}
	prepare()
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "docker"})
	proxy.Transport, proxy.ErrorLog = e.Transport, log.New(io.Discard, "", 0)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.URL.Path != "/events" {
			e.moving.RLock()
			defer e.moving.RUnlock()
		}
		proxy.ServeHTTP(w, req)
	}))
	r.t.Cleanup(front.Close)
	return &server{
		addresses: []string{front.Listener.Addr().String()}, put: e.put,
		entry: func(w way) object {
			return object{"plugin": "builtin:docker", "poll": poll.String(), "config": object{"url": w.url(), "label": "service", "port": 80},
				"allow": []string{"GET " + w.url() + "/containers/json", "GET " + w.url() + "/events"}}
		},
		reset: func() {
			e.Reset()
			prepare()
		},
	}
}

func (e *dockerEngine) put(name, address string) error {
	if address == (stamp{}).address() { // names that are not judged cannot all have one address
		address = fmt.Sprintf("127.0.%d.%d", len(e.containers)/250, len(e.containers)%250+2)
	}
	endpoint := object{"IPAMConfig": object{"IPv4Address": address}}
	container, exists := e.containers[name]
	if !exists {
		container = fmt.Sprint("c", len(e.containers))
		e.containers[name], e.connected[container] = container, true
		return e.Run(container, object{"Labels": object{"service": name}, "HostConfig": object{"NetworkMode": stampNetwork},
			"NetworkingConfig": object{"EndpointsConfig": object{stampNetwork: endpoint}}})
	}
	e.moving.Lock()
	defer e.moving.Unlock()
	if e.connected[container] {
		if err := e.Call("POST /networks/"+stampNetwork+"/disconnect", object{"Container": container}, nil); err != nil {
			return err
		}
	}
	if e.connected[container] = address != spoiled; address == spoiled {
		return nil
	}
	return e.Call("POST /networks/"+stampNetwork+"/connect", object{"Container": container, "EndpointConfig": endpoint}, nil)
}

package handler

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/web"
)

const headerProto = "X-Forwarded-Proto"

// workerHeader is [request.header] for a Worker, which gets the node's word where it expects Cloudflare's.
func (r *request) workerHeader(name string) []string {
	switch name = web.ForWorker(name); name {
	case "":
		return nil
	case headerProto:
		scheme, _, _ := strings.Cut(r.call.URL(), ":")
		return []string{scheme}
	}
	return r.sentHeader(name)
}

// workerHeaders returns what a Worker's loop finds among the client's headers.
func (r *request) workerHeaders(sent http.Header) http.Header {
	all := http.Header{}
	for _, name := range append(slices.Collect(maps.Keys(sent)), web.AddressHeaders[:]...) {
		lines := sent[name]
		if web.ForWorker(name) != name || name == headerProto {
			lines = r.workerHeader(name)
		}
		if lines != nil {
			all[name] = lines
		}
	}
	return all
}

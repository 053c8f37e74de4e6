package nacos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/nacosmeta"
	"github.com/edgecache/edgecache/registry"
)

// These are codes in the answers of Nacos's admin API.
const (
	codeMissing   = 10000
	codeInvalid   = 20002
	codeNoServer  = 50000
	codeNoVersion = 50001
)

// An adminError is a refusal that has a code of its own in the admin API.
type adminError struct {
	error
	code int
}

func (e *adminError) Unwrap() error { return e.error }

// An mcpQuery asks for a version of an MCP server, by its name or by its id.
type mcpQuery struct{ NamespaceID, McpName, McpID, Version string }

// mcpServer answers QueryMcpServerRequest.
func (c *call) mcpServer(body []byte) (fields, error) {
	var q mcpQuery
	if err := decode(body, &q); err != nil {
		return nil, err
	}
	detail, err := c.describe(q)
	return fields{"mcpServerDetailInfo": detail}, err
}

// adminServer answers GET /v3/admin/ai/mcp.
func (c *call) adminServer(r *http.Request) (any, error) {
	detail, err := c.describe(mcpQuery{r.Form.Get("namespaceId"), r.Form.Get("mcpName"), r.Form.Get("mcpId"), r.Form.Get("version")})
	return inData(detail), err
}

func (c *call) describe(q mcpQuery) (*serverDetail, error) {
	rec, err := c.findServer(q)
	var s *server
	if err == nil {
		s, err = c.readServer(rec, q.Version)
	}
	switch {
	case errors.Is(err, registry.ErrNotFound) && rec != nil && q.Version != "":
		return nil, &adminError{refuse(http.StatusNotFound, "the MCP server %.200q has no version %.100q", rec.Key.Name, q.Version), codeNoVersion}
	case errors.Is(err, registry.ErrNotFound):
		return nil, &adminError{refuse(http.StatusNotFound, "there is no MCP server %.200q", cmp.Or(q.McpID, q.McpName)), codeNoServer}
	case err != nil:
		return nil, err
	}
	if s.Meta.Nacos == nil && s.version.Latest {
		s.tools = c.askedTools(rec.Key.Name)
	}
	return s.detail(cmp.Or(q.NamespaceID, publicSpace)), nil
}

func (c *call) findServer(q mcpQuery) (*registry.Record, error) {
	switch {
	case q.McpName != "":
		out, err := c.find(registry.KindMCP, q.NamespaceID, "", q.McpName, registry.DefaultSelect)
		if err != nil {
			return nil, err
		}
		return out.Record, nil
	case q.McpID == "":
		return nil, &adminError{refuse(http.StatusBadRequest, "mcpName or mcpId expected"), codeMissing}
	}
	all, lack, err := c.allServers(q.NamespaceID, func(string) bool { return true })
	for _, rec := range all {
		if s, err := c.readServer(rec, ""); err == nil && s.id() == q.McpID {
			return rec, nil
		}
	}
	return nil, cmp.Or(err, lack, registry.ErrNotFound)
}

// toolsWait is how long a description waits for tools that the node does not have yet.
// The Java client gives a request 3 s.
const toolsWait = time.Second

// askedTools returns the tools that a registry of the kind tools has asked the server for, or nil.
func (c *call) askedTools(name string) []nacosmeta.Object {
	ctx, cancel := context.WithTimeout(c.ctx, toolsWait)
	defer cancel()
	var list struct{ Tools []nacosmeta.Object }
	out, err := c.Lookup(ctx, registry.KindTools, registry.Key{Name: name}, registry.DefaultSelect)
	if err != nil || c.readDocument(out.Record, registry.OwnDocument, &list) != nil {
		return nil
	}
	return list.Tools
}

// adminList answers GET /v3/admin/ai/mcp/list.
func (c *call) adminList(r *http.Request) (any, error) {
	number, numberErr := positive(r, "pageNo", 1)
	size, sizeErr := positive(r, "pageSize", 100)
	search, name := cmp.Or(strings.ToLower(r.Form.Get("search")), "accurate"), r.Form.Get("mcpName")
	err := cmp.Or(numberErr, sizeErr)
	if search != "accurate" && search != "blur" {
		err = fmt.Errorf("search: %.20q: accurate or blur expected", search)
	}
	if err != nil {
		return nil, &adminError{refuse(http.StatusBadRequest, "%v", err), codeInvalid}
	}
	all, lack, err := c.allServers(r.Form.Get("namespaceId"), func(candidate string) bool {
		return name == "" || name == candidate || search == "blur" && strings.Contains(candidate, name)
	})
	if err != nil || len(all) == 0 && lack != nil {
		return nil, cmp.Or(err, lack)
	}
	total := int64(len(all))
	from := min((number-1)*size, total)
	items := []serverRow{}
	for _, rec := range all[from:min(from+size, total)] {
		if s, err := c.readServer(rec, ""); err == nil {
			items = append(items, s.row())
		} else {
			lack = err
		}
	}
	if len(items) == 0 && from < total {
		return nil, lack
	}
	return inData(fields{"totalCount": total, "pageNumber": number, "pagesAvailable": (total + size - 1) / size, "pageItems": items}), nil
}

func positive(r *http.Request, key string, usual int64) (int64, error) {
	text := r.Form.Get(key)
	if text == "" {
		return usual, nil
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 1 {
		return 0, fmt.Errorf("%s: %.20q: a number from 1 expected", key, text)
	}
	return n, nil
}

// lookupsAtOnce is how many names of a list are looked up at the same time.
const lookupsAtOnce = 16

// allServers returns the wanted servers that the caller may see, sorted by name. A server
// whose registry or filter fails costs only itself, and lack then says why it is missing.
func (c *call) allServers(namespace string, wanted func(name string) bool) (all []*registry.Record, lack, err error) {
	names, err := c.names(registry.KindMCP, namespace, "")
	if err != nil {
		return nil, nil, err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !wanted(name) })
	all, errs := make([]*registry.Record, len(names)), make([]error, len(names))
	var next atomic.Int64
	var looking sync.WaitGroup
	for range min(lookupsAtOnce, len(names)) {
		looking.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(names)); i = next.Add(1) - 1 {
				all[i], errs[i] = c.listedServer(namespace, names[i])
			}
		})
	}
	looking.Wait()
	for _, err := range errs {
		switch {
		case err == nil, errors.Is(err, registry.ErrNotFound):
		case errors.Is(err, registry.ErrRateLimited): // the node is still loading, and the whole list is seconds away
			return nil, nil, err
		case errors.Is(err, registry.ErrRegistryFailed), errors.Is(err, registry.ErrRegistryTimeout), errors.Is(err, registry.ErrFilterFailed):
			lack = err
		default:
			return nil, nil, err
		}
	}
	return slices.DeleteFunc(all, func(rec *registry.Record) bool { return rec == nil }), lack, nil
}

func (c *call) listedServer(namespace, name string) (_ *registry.Record, err error) {
	defer c.server.guard(&err)
	rec, err := c.findServer(mcpQuery{NamespaceID: namespace, McpName: name})
	if err != nil {
		return nil, err
	}
	if _, err := c.Document(rec, registry.OwnDocument); errors.Is(err, registry.ErrHiddenDocument) || !unversioned(rec) && c.offered(rec, "") < 0 {
		return nil, registry.ErrNotFound
	}
	return rec, nil
}

// readServer returns a version of a server, or the latest.
func (c *call) readServer(rec *registry.Record, version string) (*server, error) {
	if unversioned(rec) {
		return c.readOnlyVersion(rec, version)
	}
	at := c.offered(rec, version)
	if at < 0 {
		return nil, registry.ErrNotFound
	}
	s := &server{name: rec.Key.Name, status: rec.Versions[at].Status}
	latest := c.offered(rec, "")
	for i, v := range slices.Backward(rec.Versions) {
		if c.shows(rec, i) {
			s.versions = append(s.versions, versionOf(&v, i == latest))
		}
	}
	s.version = versionOf(&rec.Versions[at], at == latest)
	return s, c.readDocument(rec, at, s)
}

// unversioned reports whether a record has only its own document, as one from a file may.
func unversioned(rec *registry.Record) bool { return len(rec.Versions) == 0 && rec.Document != nil }

func (c *call) readOnlyVersion(rec *registry.Record, version string) (*server, error) {
	s := &server{name: rec.Key.Name}
	if err := c.readDocument(rec, registry.OwnDocument, s); err != nil {
		return nil, err
	}
	if version != "" && version != s.Server.Version {
		return nil, registry.ErrNotFound
	}
	s.version = serverVersion{Version: s.Server.Version, Latest: true}
	s.versions = []serverVersion{s.version}
	return s, nil
}

// offered returns the index of a version or, for "", of the latest. It is -1 if clients get none.
func (c *call) offered(rec *registry.Record, version string) int {
	at := versionIndex(rec, cmp.Or(version, rec.Latest()))
	if at < 0 && version == "" && len(rec.Versions) > 0 { // all are turned off, and the first is the newest
		at = 0
	}
	if at < 0 || !c.shows(rec, at) {
		return -1
	}
	return at
}

// shows reports whether clients get a version. Nacos itself shows those that are turned off.
func (c *call) shows(rec *registry.Record, version int) bool {
	return rec.Versions[version].Status != statusDeleted || c.places.isNacos(rec.Key.Registry)
}

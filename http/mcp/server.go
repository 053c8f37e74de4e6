package mcp

import (
	"cmp"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/serverjson"
)

// serveServer answers with one version of a server, or with all of them.
func (n *names) serveServer(c face.Call) error {
	name, version, ok := splitPath(c.Name())
	if !ok {
		return face.Fail(http.StatusNotFound, "there is nothing at this path; /servers/{name}/versions and /servers/{name}/versions/{version} expected, with the / of a name as %%2F")
	}
	if name == "" {
		return n.serveList(c)
	}
	name, err := unescape(c, name)
	if err == nil {
		version, err = unescape(c, version)
	}
	if err != nil {
		return err
	}
	deleted, err := boolean(c, "include_deleted")
	if err != nil {
		return err
	}
	out, err := c.Lookup(registry.KindMCP, "", name)
	if err == nil && version == "" {
		err = writeVersions(c, out, deleted)
	} else if err == nil {
		err = writeVersion(c, out, version, deleted)
	}
	if err != nil {
		return failure(c, name, err)
	}
	return nil
}

// splitPath divides what follows /servers/ into the name of a server and a
// version, which are still encoded. Without a version, the path asks for all of
// them, and without a name, for the list of servers. Careless clients do not
// encode the slash of a name.
func splitPath(path string) (name, version string, ok bool) {
	const versions = "/versions"
	path = strings.TrimSuffix(path, "/")
	if i := strings.LastIndex(path, versions+"/"); i > 0 {
		return path[:i], path[i+len(versions)+1:], true
	}
	name, ok = strings.CutSuffix(path, versions)
	return name, "", path == "" || ok && name != ""
}

// unescape decodes a part of the path. Some clients encode it twice, as the
// official registry allows. A text that still has a percent sign names nothing,
// which is no mistake of the client.
func unescape(c face.Call, text string) (string, error) {
	text, err := c.Unescape(text)
	if err == nil && strings.Contains(text, "%") {
		if again, err := c.Unescape(text); err == nil {
			return again, nil
		}
	}
	return text, err
}

// writeVersion answers with one version. For a fresh one, it allocates nothing.
func writeVersion(c face.Call, out *registry.Result, version string, deleted bool) error {
	i := indexOf(out.Record, version, deleted)
	if i < 0 {
		return registry.ErrNotFound
	}
	if !out.Stale && !lacksMeta(out.Record.Versions[i].Document) {
		return c.WriteDocument(out, i, "")
	}
	document, mediaType, err := c.Document(out.Record, i)
	if err != nil {
		return err
	}
	c.SetHeader("Edgecache-Registry", out.Record.Key.Registry)
	if !out.Stale {
		return c.Write(&out.Answer, mediaType, appendFresh(nil, document))
	}
	return c.Write(&out.Answer, mediaType, appendStale(nil, document, out.Age))
}

func writeVersions(c face.Call, out *registry.Result, deleted bool) error {
	var p page
	for i := range out.Record.Versions {
		if deleted || out.Record.Versions[i].Status != serverjson.StatusDeleted {
			p.add(c, &out.Answer, i)
		}
	}
	if p.count == 0 {
		return registry.ErrNotFound
	}
	return c.Write(&out.Answer, mediaTypeJSON, p.finish(""))
}

// indexOf returns the index of a version, or -1. If deleted versions count and
// all are, the newest is the latest.
func indexOf(rec *registry.Record, version string, deleted bool) int {
	if version == registry.LabelLatest {
		return latestOf(rec, deleted)
	}
	for i := range rec.Versions {
		if v := &rec.Versions[i]; v.Version == version && (deleted || v.Status != serverjson.StatusDeleted) {
			return i
		}
	}
	return -1
}

func latestOf(rec *registry.Record, deleted bool) int {
	for i := range rec.Versions {
		for _, label := range rec.Versions[i].Labels {
			if label == registry.LabelLatest {
				return i
			}
		}
	}
	if deleted && len(rec.Versions) > 0 {
		return 0
	}
	return -1
}

// failure returns what the client gets if a server cannot be served. If nobody
// can say now whether the server exists, that is status 404 with Retry-After, as
// long as the node holds any server. With status 503, the client would block
// those as well.
func failure(c face.Call, name string, err error) error {
	deny, ok := errors.AsType[*registry.Deny](err)
	switch {
	case ok && deny.Reason != "":
		return face.Fail(http.StatusNotFound, "%s", deny.Reason)
	case errors.Is(err, registry.ErrDenied):
		return face.Fail(http.StatusNotFound, "a filter does not allow the MCP server %q", name)
	case errors.Is(err, registry.ErrNotFound), errors.Is(err, registry.ErrNoDocument):
		return face.Fail(http.StatusNotFound, "no registry has this version of an MCP server named %q", name)
	case registry.CheckName(name) != nil:
		return face.Fail(http.StatusNotFound, "no MCP server can be named like this: %v", registry.CheckName(name))
	}
	f := &face.Failure{Status: http.StatusServiceUnavailable, Detail: err.Error(), RetryAfter: time.Second}
	if l, ok := errors.AsType[*registry.LookupError](err); ok {
		f.RetryAfter = cmp.Or(l.RetryAfter, f.RetryAfter)
	}
	if page, err := c.Names(&registry.NamesQuery{Kind: registry.KindMCP, Limit: 1}); err == nil && len(page.Rows) > 0 {
		f.Status = http.StatusNotFound
	}
	return f
}

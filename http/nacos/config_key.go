package nacos

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/http/nacos/kept"
	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

// harmless are the headers and fields that differ between the processes of an application, and
// neither prove a right nor choose a configuration. All others are part of a copy's key, because
// any of them may be the credential of a plugin.
var harmless = []string{
	"accept", "app", "appname", "client-appname", "client-requesttoken", "client-requestts", "client-version", "content-type",
	"long-pulling-timeout", "long-pulling-timeout-no-hangup", "module", "notify", "request-module", "requestid",
	"spas-signature", "sw8", "timestamp", "traceparent", "tracestate", "user-agent", "x-forwarded-for", "x-request-id",
}

// A configRequest reads or changes one configuration, as Nacos gets it over either protocol.
type configRequest struct {
	route  string // the type of the request, or its path
	fields url.Values
	header http.Header
}

func configOfRPC(p *rpc.Payload) configRequest {
	q := configRequest{route: p.Kind, fields: url.Values{}, header: http.Header{}}
	var body map[string]json.RawMessage
	var inBody map[string]json.RawMessage
	_ = json.Unmarshal(p.Body, &body) // Nacos says what is wrong with it
	if json.Unmarshal(body["headers"], &inBody) == nil {
		delete(body, "headers")
	}
	for name, value := range body {
		q.fields.Set(name, textOf(value))
	}
	for name, value := range inBody {
		q.header[name] = []string{textOf(value)}
	}
	for name, value := range p.Headers {
		q.header[name] = slices.Compact(append(q.header[name], value))
	}
	return q
}

func textOf(value json.RawMessage) (text string) {
	if json.Unmarshal(value, &text) != nil {
		return string(value)
	}
	return text
}

func configOfHTTP(r *webRequest) configRequest {
	q := configRequest{route: r.path, fields: url.Values{}, header: r.header}
	for _, part := range []url.Values{r.query, r.form} {
		for name, values := range part {
			q.fields[name] = append(q.fields[name], values...)
		}
	}
	return q
}

// nameFields returns the fields with the namespace, the group and the ID, which each API calls otherwise.
func (q configRequest) nameFields() []string {
	switch {
	case strings.HasPrefix(q.route, "/v3/"):
		return []string{"namespaceId", "groupName", "dataId"}
	case strings.HasPrefix(q.route, "/v2/"):
		return []string{"namespaceId", "group", "dataId"}
	}
	return []string{"tenant", "group", "dataId"}
}

const configPrefix = "config" + groupEnd

// subject returns the name by which invalidations select the configuration. No service has such a name.
func (q configRequest) subject() string {
	f := q.nameFields()
	return configPrefix + strings.Join([]string{cmp.Or(q.fields.Get(f[0]), publicSpace), q.fields.Get(f[1]), q.fields.Get(f[2])}, groupEnd)
}

// namesOne is false for the searches and exports that share a path with reads. No removal would erase their copies.
func (q configRequest) namesOne() bool {
	return q.fields.Get("dataId") != "" && !slices.ContainsFunc([]string{"search", "export", "exportV2"}, q.fields.Has)
}

// isPlain reports whether the request means its subject itself, and no tag or other spelling of it.
func (q configRequest) isPlain() bool {
	for name, values := range q.fields {
		known := slices.Contains(q.nameFields(), name) || name == "username" || isSecret(name)
		if len(values) > 1 || !known && matters(name, values[0]) {
			return false
		}
	}
	return q.header.Get("Vipserver-Tag") == ""
}

func matters(name, value string) bool {
	return value != "" && !slices.Contains(harmless, strings.ToLower(name))
}

// A configKey names the copy of a configuration.
type configKey struct {
	kept.Key
	logins []kept.Key // lead from a password to the copy, so they must live as long
}

// keyOf returns false if the node keeps no answer to a request. It cannot check the signature
// of an access key, and the key's ID alone is no secret.
func (c *call) keyOf(q configRequest) (key configKey, ok bool) {
	if c.server.kept == nil || !q.namesOne() {
		return key, false
	}
	all := url.Values{"nacos": {c.places.Proxy.identity()}, "token": {c.ClientToken()}, "route": {q.route}}
	for where, part := range map[string]map[string][]string{"field ": q.fields, "header ": q.header} {
		for name, values := range part {
			for _, value := range values {
				switch {
				case !matters(name, value):
				case strings.EqualFold(name, "Spas-AccessKey"):
					return key, false
				case strings.EqualFold(name, accessToken), strings.EqualFold(name, "Authorization"):
					owner, logins := c.ownerOf(strings.TrimPrefix(value, "Bearer "))
					all.Add(where+name, owner)
					key.logins = append(key.logins, logins...)
				default:
					all.Add(where+name, value)
				}
			}
		}
	}
	key.Key = kept.Key{Subject: q.subject(), Variant: all.Encode()}
	return key, true
}

package http_test

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// Write fails as the name says. The value of every other name has the hash 0xabc.
func (*contractControl) Write(_ context.Context, q *registry.WriteQuery) (registry.Written, error) {
	out := registry.Written{Registry: "consul", Hash: 0xabc, Confirmation: registry.Confirmation{ID: "9f2c/14/8812", Members: 1}}
	down := []registry.Outcome{{Registry: "consul", Outcome: "down", Err: errors.New("registry consul: EOF")}}
	switch {
	case q.Name == "fixed":
		return registry.Written{}, registry.ErrReadOnly
	case q.IfAbsent && q.Name != "new" || q.IfHash != nil && !slices.Contains(q.IfHash, out.Hash):
		return out, registry.ErrCondition
	}
	return out, map[string]error{
		"large":       registry.ErrTooLarge,
		"down":        &registry.LookupError{Name: q.Name, Err: registry.ErrWriteFailed, Registries: down},
		"silent":      &registry.LookupError{Name: q.Name, Err: registry.ErrWriteUnknown, Registries: down},
		"unconfirmed": registry.ErrWriteUnconfirmed,
	}[q.Name]
}

const valueWeb = "/v1/values/web"

var contractWrites = slices.Concat(writeRows("PUT"), writeRows("DELETE"), []contractRow{
	{at: "open/data", method: "PUT", target: valueWeb + "?ttl=10m", body: "\x00\xff", header: "Content-Type: image/png", status: 200, want: `ETag: "dabc"`},
	{at: "open/data", method: "PUT", target: valueWeb + "?ttl=600", status: 400, word: "bad-request", match: "as in 10m"},
	{at: "open/data", method: "PUT", target: valueWeb + "?ttl=0s", status: 400, word: "bad-request"},
	{at: "open/data", method: "PUT", target: valueWeb, header: "Content-Encoding: gzip", status: 400, word: "bad-request"},
	{at: "open/data", method: "PUT", target: valueWeb, header: "If-None-Match: *", status: 412, word: "precondition"},
	{at: "open/data", method: "PUT", target: valueWeb, header: `If-None-Match: "dabc"`, status: 400, word: "bad-request"},
	{at: "open/data", method: "PUT", target: valueWeb, header: "If-None-Match: *\nIf-Match: *", status: 400, word: "bad-request"},
	{at: "open/data", method: "PUT", target: "/v1/values/new", header: "If-None-Match: *", status: 200},
	{at: "open/data", method: "PUT", target: "/v1/values/large", status: 413, word: "too-large"},
	{at: "open/data", method: "PUT", target: valueWeb, header: "Content-Type: text/plain", body: strings.Repeat("x", 65<<10), status: 413, word: "too-large"},
	{at: "open/data", method: "DELETE", target: valueWeb + "?ttl=1s", status: 400, word: "bad-request"},
	{at: "open/data", method: "DELETE", target: valueWeb, header: "If-None-Match: *", status: 400, word: "bad-request"},
})

func writeRows(method string) []contractRow {
	rows := []contractRow{
		{at: "open/data", target: valueWeb, status: 200, want: "Edgecache-Registry: consul", match: `"pending":[]`},
		{at: "open/admin", target: valueWeb + "?registry=consul", header: `If-Match: "other", "dabc"`, status: 200},
		{at: "open/data", target: valueWeb, header: "If-Match: *", status: 200},
		{at: "open/data", target: valueWeb, header: `If-Match: "other"`, status: 412, word: "precondition"},
		{at: "open/data", target: valueWeb, header: `If-Match: W/"dabc"`, status: 412, word: "precondition"},
		{at: "open/data", target: valueWeb, header: "If-Match: dabc", status: 400, word: "bad-request", match: "with its quotes"},
		{at: "open/data", target: valueWeb, header: "If-Match", status: 400, word: "bad-request"},
		{at: "open/data", target: "/v1/values/a//b", status: 400, word: "bad-request"},
		{at: "open/data", target: valueWeb + "?registry=none", status: 404, word: "no-such-registry"},
		{at: "open/data", target: "/v1/values/fixed", status: 405, word: "read-only", want: "Allow: GET, HEAD"},
		{at: "open/data", target: "/v1/values/down", status: 502, word: "write-failed", match: "nothing was written; registry consul: it closed the connection"},
		{at: "open/data", target: "/v1/values/silent", status: 504, word: "write-unknown"},
		{at: "open/data", target: "/v1/values/unconfirmed", status: 504, word: "write-unconfirmed"},
		{at: "open/data", target: valueWeb, header: "Origin: https://app.example.com", status: 403, word: "forbidden", match: "web page"},
		{at: "open/admin", target: valueWeb, header: "Sec-Fetch-Site: same-origin", status: 403, word: "forbidden", match: "web page"},
		{at: "tokens/data", target: valueWeb, status: 401, word: "unauthenticated"},
		{at: "tokens/data", target: valueWeb, header: bearer + "read-secret", status: 403, word: "forbidden", match: "scope write"},
		{at: "tokens/data", target: valueWeb, header: bearer + "write-secret", status: 200},
	}
	for i := range rows {
		rows[i].method = method
	}
	return rows
}

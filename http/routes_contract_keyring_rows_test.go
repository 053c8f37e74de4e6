package http_test

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// contractKeys has the keys of the fake members.
var contractKeys = registry.KeyringReport{Done: true, Members: []registry.KeyringMember{{Name: "edge-1", Keys: []string{"9f86d081884c"}, Done: true}}}

var contractKeyring = slices.Concat([]contractRow{
	{at: "open/admin", target: "/v1/keyring", status: 200, match: `{"done":true,"members":[{"name":"edge-1","keys":["9f86d081884c"],"done":true}]}`},
	{at: "cold/admin", target: "/v1/keyring", status: 202, match: `{"done":false,"members":[]}`},
	{at: "open/admin", target: "/v1/keyring?x=1", status: 400, word: "bad-request"},
	{at: "tokens/admin", target: "/v1/keyring", status: 401, word: "unauthenticated"},
	{at: "tokens/admin", target: "/v1/keyring", header: bearer + "read-secret", status: 403, word: "forbidden"},
	{at: "tokens/admin", target: "/v1/keyring", header: bearer + "root-secret", status: 200},
	{at: "open/admin", target: "/v1/tokens", status: 403, word: "forbidden"},
	{at: "tokens/admin", target: "/v1/tokens", status: 401, word: "unauthenticated"},
	{at: "tokens/admin", target: "/v1/tokens", header: bearer + "read-secret", status: 403, word: "forbidden"},
	{at: "tokens/admin", target: "/v1/tokens?x=1", header: bearer + "root-secret", status: 400, word: "bad-request"},
	{at: "tokens/admin", target: "/v1/tokens", header: bearer + "root-secret", status: 200, match: `{"http":[],"admin":[],"leaves":[]}`},
}, keyringRows("install"), keyringRows("use"), keyringRows("remove"),
	tokenRows("status"), tokenRows("rotate"), tokenRows("finish"), tokenRows("revoke"))

// keyringRows has the rows that all steps share.
func keyringRows(step string) []contractRow {
	target := "/v1/keyring/" + step
	return []contractRow{
		{at: "open/admin", target: target, header: jsonType, body: `{"key":"a key of a cluster"}`, status: 200, match: `"done":true`},
		{at: "open/admin", target: target, header: jsonType, body: `{"key":"not for all members"}`, status: 202,
			match: `{"key":"9f86d081884c","done":false,"members":[{"name":"edge-2","keys":[],"done":false,"error":"no answer"}]}`},
		{at: "open/admin", target: target, header: jsonType, body: `{"key":"another"}`, status: 400, word: "bad-request", match: `is in use: use another first`},
		{at: "open/admin", target: target, header: jsonType, body: `{}`, status: 400, word: "bad-request", match: `"parameter":"key"`},
		{at: "open/admin", target: target, header: jsonType, body: `{"key":1}`, status: 400, word: "bad-request", match: `"parameter":"key"`},
		{at: "open/admin", target: target, header: jsonType, body: `{"kye":"a"}`, status: 400, word: "bad-request", match: `unknown field; did you mean`},
		{at: "open/admin", target: target + "?key=a", header: jsonType, body: `{"key":"a"}`, status: 400, word: "bad-request"},
		{at: "open/admin", target: target, header: "Content-Type: text/plain", body: `a key of a cluster`, status: 415, word: "media-type"},
		{at: "open/admin", target: target, header: jsonType, body: strings.Repeat(" ", 65<<10), status: 413, word: "too-large"},
		{at: "tokens/admin", target: target, header: jsonType, body: `{"key":"a key of a cluster"}`, status: 401, word: "unauthenticated"},
		{at: "tokens/admin", target: target, header: jsonType + "\n" + bearer + "ci-secret", body: `{"key":"a key of a cluster"}`, status: 403, word: "forbidden"},
		{at: "tokens/admin", target: target, header: jsonType + "\n" + bearer + "root-secret", body: `{"key":"a key of a cluster"}`, status: 200},
	}
}

// contractTokenStep knows the tokens leaf and away, of which a member does not hear.
func contractTokenStep(_ context.Context, name string, _ registry.TokenStep) (registry.TokenReport, error) {
	if name != "leaf" && name != "away" {
		return registry.TokenReport{}, errors.New("this node has no such token")
	}
	return registry.TokenReport{
		Name: name, State: registry.TokenRotating, Done: name == "leaf", Members: []registry.TokenMember{{Name: "edge-1"}},
		Waiting: 1, Leaves: []registry.TokenLeaf{{Name: "shop", Parent: "edge-1", Address: "10.0.0.7:4000", Needs: "it has no disk"}}, SHA256: "60c3", Former: []string{"9f86"},
	}, nil
}

func tokenRows(step string) []contractRow {
	target, body := "/v1/tokens/leaf/"+step, map[string]string{"rotate": `{"token":"the-successor-of-the-token-of-leaves"}`, "finish": `{"force":true}`, "revoke": "{}"}[step]
	const root = "\n" + bearer + "root-secret"
	rows := []contractRow{{at: "open/admin", target: target, status: 200, match: `"needs":"it has no disk"}]}`}} // without hashes
	if step != "status" {
		rows = []contractRow{
			{at: "open/admin", target: target, header: jsonType + root, body: body, status: 403, word: "forbidden", match: "admin.tokens"},
			{at: "tokens/admin", target: target, header: jsonType + root, body: `{"froce":true}`, status: 400, word: "bad-request"},
			{at: "tokens/admin", target: target, header: "Content-Type: text/plain" + root, body: `now`, status: 415, word: "media-type"},
			{at: "open/admin", target: target, header: jsonType, body: strings.Repeat(" ", 65<<10), status: 413, word: "too-large"},
		}
	}
	return append(rows, []contractRow{
		{at: "tokens/admin", target: "/v1/tokens/away/" + step, header: jsonType + root, body: body, status: 202},
		{at: "tokens/admin", target: "/v1/tokens/other/" + step, header: jsonType + root, body: body, status: 400, word: "bad-request"},
		{at: "tokens/admin", target: target, header: jsonType, body: body, status: 401, word: "unauthenticated"},
		{at: "tokens/admin", target: target, header: jsonType + "\n" + bearer + "ci-secret", body: body, status: 403, word: "forbidden"},
		{at: "tokens/admin", target: target, header: jsonType + root, body: body, status: 200, match: `"former":["9f86"]`},
	}...)
}

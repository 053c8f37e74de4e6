package facetest

import (
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http/apitest"
)

// A Row is a request to a node, with the status that the answer must have.
type Row struct {
	Node   *Node
	Target string
	Header string // "Name: value"; "": none
	Status int
}

// Contract sends the requests, and checks the answers against docs/openapi.yaml.
// It also reports what that file declares for the face and no row shows.
func Contract(t *testing.T, file, face string, rows []Row) {
	t.Helper()
	spec, err := apitest.LoadFace(file, face)
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range rows {
		var headers []string
		if face != "consul" { // which passes on no request of a browser
			headers = append(headers, "Origin: vscode-file://vscode-app") // a public face answers an editor with further headers
		}
		sent := http.Header{}
		if name, value, ok := strings.Cut(row.Header, ": "); ok {
			headers = append(headers, row.Header)
			sent.Set(name, value)
		}
		r := row.Node.Get(t, row.Target, headers...)
		if r.Status != row.Status {
			t.Errorf("%s: %d %s, want %d", row.Target, r.Status, r.Body, row.Status)
		}
		if full, _ := spec.WithDefaults("GET", row.Target, ""); full != row.Target && r.Status == http.StatusOK {
			if again := row.Node.Get(t, full, headers...); again.Status != r.Status {
				t.Errorf("%s, with the declared defaults: %d %s", full, again.Status, again.Body)
			}
		}
		for _, err := range spec.Check(apitest.Exchange{
			Method: "GET", Target: row.Target, RequestHeader: sent, Status: r.Status, Header: r.Header, Body: []byte(r.Body),
		}) {
			t.Errorf("%s: %v", row.Target, err)
		}
	}
	for _, id := range spec.Unseen() {
		t.Errorf("docs/openapi.yaml declares %q, which no row shows", id)
	}
}

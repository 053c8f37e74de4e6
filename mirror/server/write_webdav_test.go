package server_test

import (
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// outdatedInTree returns the URLs of a small tree whose entries are not fresh, and fetches these again.
func (n *node) outdatedInTree() string {
	tree := []string{"/a", "/a/", "/a/x/y", "/ab", "/b", "/b/", "/b/x?y", "/bc"}
	isFresh := func(target string) bool { return n.expect(200, "GET "+target).hit() }
	return strings.Join(slices.DeleteFunc(tree, isFresh), " ")
}

// A treeWrite is a write that the origin answers with a status, and the URLs that it outdates.
type treeWrite struct {
	request, header string
	status          int
	want            string
}

const treeA, treeB = "/a /a/ /a/x/y", "/b /b/ /b/x?y"

func (n *node) expectOfTree(writes ...treeWrite) {
	n.t.Helper()
	n.outdatedInTree()
	for _, w := range writes {
		headers := []string{"X-Status: " + strconv.Itoa(w.status)}
		if w.header != "" {
			headers = append(headers, strings.Split(w.header, "|")...)
		}
		n.expect(w.status, w.request, headers...)
		if got := n.outdatedInTree(); got != w.want {
			n.t.Errorf("%s, %s, status %d: %q is outdated, want %q", w.request, w.header, w.status, got, w.want)
		}
	}
}

func TestACopyOrMoveInvalidatesItsDestination(t *testing.T) {
	n := start(t, obedient)
	n.expectOfTree(
		treeWrite{"MOVE /a/", "Destination: http://localhost/b/", 204, treeA + " " + treeB},
		treeWrite{"MOVE /a", "Destination: /b", 201, treeA + " " + treeB},
		treeWrite{"COPY /a/", "Destination: " + n.origin.URL + "/%62", 201, "/a/ " + treeB},
		treeWrite{"MOVE /a", "Destination: /", 200, "/a"},
		treeWrite{"MOVE /a", "Destination: /", 302, "/a"},
		treeWrite{"COPY /ab", "Destination: http://LOCALHOST:80/bc", 204, "/ab /bc"},
		treeWrite{"COPY /ab", "Destination: /bc", 504, "/ab /bc"},
		treeWrite{"MOVE /a", "Destination: /b", 412, ""},
		treeWrite{"COPY /ab", "Destination: http://other.example/b", 201, "/ab"},
		treeWrite{"COPY /ab", "Destination: %zz", 201, "/ab"},
		treeWrite{"COPY /ab", "", 201, "/ab"},
		treeWrite{"PUT /ab", "Destination: /b", 201, "/ab"},
	)
}

func TestADestinationMayHaveThePathOfTheOriginOrOfAProxy(t *testing.T) {
	n := start(t, obedient, behindProxy, func(c *config) { c.mirror.Address += "/dav" })
	n.expectOfTree(
		treeWrite{"COPY /ab", "Destination: /dav/b", 204, "/ab " + treeB},
		treeWrite{"COPY /ab", "Destination: " + n.origin.URL + "/dav/b", 204, "/ab " + treeB},
		treeWrite{"COPY /ab", "Destination: " + n.origin.URL + "/b", 204, "/ab"},
		treeWrite{"COPY /ab", "Destination: http://localhost/files/b|X-Forwarded-Prefix: /files", 204, "/ab " + treeB},
	)
}

func TestADeleteInvalidatesTheURLsBelowItOnlyWithASignOfWebDAV(t *testing.T) {
	start(t, obedient).expectOfTree(
		treeWrite{"DELETE /a/", "Depth: infinity", 204, treeA},
		treeWrite{"DELETE /a", "", 207, treeA},
		treeWrite{"DELETE /", "Depth: infinity", 204, treeA + " /ab " + treeB + " /bc"},
		treeWrite{"DELETE /a", "Depth: 0", 204, "/a"},
		treeWrite{"DELETE /a", "", 204, "/a"},
		treeWrite{"DELETE /a/", "", 204, "/a/"},
		treeWrite{"PROPPATCH /a/", "", 207, "/a/"},
		treeWrite{"LOCK /a/", "Depth: infinity", 200, "/a/"},
	)
}

func TestRulesCountForTheWritesOfWebDAV(t *testing.T) {
	start(t, obedient, func(c *config) {
		c.mirror.Rules = []mirror.Rule{{Path: "/a/*", Invalidate: []string{"./"}}, {Path: "/ab", Invalidate: []string{"none"}}}
	}).expectOfTree(
		treeWrite{"DELETE /a/", "", 204, "/a/ /a/x/y"},
		treeWrite{"COPY /bc", "Destination: /a/z", 201, "/a/ /a/x/y /bc"},
		treeWrite{"MOVE /ab", "Destination: /b", 204, ""},
	)
}

func TestASiteThatAnswersAnyMethodKeepsItsOtherPagesFresh(t *testing.T) {
	start(t, obedient, website).expectOfTree(
		treeWrite{"MOVE /a", "Destination: /", 200, "/a"},
		treeWrite{"MOVE /a", "Destination: /", 502, "/a"},
		treeWrite{"MOVE /a", "Destination: /b", 204, treeA + " " + treeB},
	)
}

func TestTheDestinationIsOnDiskBeforeTheOriginGetsAMove(t *testing.T) {
	pending := mirror.PendingWrites{Dir: t.TempDir()}
	crashed := mirror.PendingWrites{Dir: t.TempDir(), Log: slog.Default()}
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			if err := os.CopyFS(crashed.Dir, os.DirFS(pending.Dir)); err != nil {
				t.Error(err)
			}
		}
		obedient(w, r)
	})
	n.setup.Pending = pending
	n.Move(n.setup)
	n.expectOfTree(treeWrite{"MOVE /a", "Destination: http://localhost/b", 412, ""})
	crashed.Recover(func(changed []registry.Selector) error {
		return n.cache.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeVerify, Selectors: changed})
	})
	if got, want := n.outdatedInTree(), treeA+" "+treeB; got != want {
		t.Errorf("after the recovery %q is outdated, want %q", got, want)
	}
}

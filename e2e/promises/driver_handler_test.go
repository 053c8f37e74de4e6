//go:build linux

package promises_test

import (
	"errors"
	"net/http"
	"strings"
)

// editor changes each body, so that clients get only its results. The checker then holds the kept ones
// to all that it demands of a mirror.
const editor = `/* edgecache {name: editor, kind: handler} */
export const cacheable = true;
export default { async fetch(request) {
  const response = await fetch(request);
  if (!response.ok) return response;
  const body = (await response.text()).replaceAll(" ", "");
  return new Response(body + "\n", { headers: { "x-for": request.headers.get("edgecache-token") } });
} };`

// handlerEntry returns the entry of filters that runs the editor.
func (n *node) handlerEntry() object {
	n.process.WriteFile("editor.js", editor)
	return object{"name": "editor", "plugin": "./editor.js", "registries": []string{"r"}}
}

// keepResults has clients with different tokens ask each node, until each has got a kept result.
func (r *run) keepResults() {
	for _, n := range r.judged(nil) {
		for name, token := range map[string]string{"reader": readerToken, "child": childToken} {
			r.await(served, "a client gets a kept result", func() error {
				res, err := r.send(r.ctx, http.MethodGet, "http://"+n.mirror+"/"+names[0], token, nil)
				if err != nil {
					return err
				}
				if owner := res.header.Get("X-For"); owner != name {
					r.violate(discreet, "%s gives the %s the result for %q", n.name, name, owner)
				}
				if !strings.HasSuffix(res.header.Get("Cache-Status"), "edgecache-handler; hit") {
					return errors.New(res.header.Get("Cache-Status"))
				}
				return nil
			})
		}
	}
}

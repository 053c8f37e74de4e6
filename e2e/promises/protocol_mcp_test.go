//go:build linux

package promises_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
)

// readByTool reads a name with a tool of the node's own MCP server.
func readByTool(tool string) func(*node, string) (answer, error) {
	return func(n *node, name string) (answer, error) {
		var reply struct {
			Result struct {
				IsError           bool
				StructuredContent json.RawMessage
			}
		}
		res, err := n.ask(http.MethodPost, "/mcp", n.token,
			object{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": object{"name": tool, "arguments": object{"name": name}}})
		if err = res.decode(err, &reply); err != nil {
			return answer{}, err
		}
		if reply.Result.IsError && bytes.Contains(res.body, []byte(" is named ")) {
			return n.absent(res.span, name), nil
		}
		var f freshness
		if err := json.Unmarshal(reply.Result.StructuredContent, &f); err != nil {
			return answer{}, fmt.Errorf("%s: %.400s", tool, res.body)
		}
		a, err := n.answerIn(res.span, name, reply.Result.StructuredContent)
		return f.of(a), err
	}
}

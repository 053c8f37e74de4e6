package client

import (
	"context"
	"net/url"
	"time"
)

// A ToolsQuery narrows a search for tools. The zero ToolsQuery asks for all.
type ToolsQuery struct {
	Search string // words that a tool must have in its name, title or description
	Server string // a pattern of names of MCP servers; "": all
	Limit  int    // servers a page, at most 1000; 0: the node's default
	Cursor string // from an earlier page; "": begin at the start
}

// A ToolsPage is one page of MCP servers with their tools.
type ToolsPage struct {
	Servers  []ToolServer `json:"servers"`
	Unknown  int          `json:"unknown"`          // servers that may have further tools, because they have not answered yet or their tools are private
	Complete bool         `json:"complete"`         // false: the node may not know all servers yet
	Cursor   string       `json:"cursor,omitempty"` // for the next page; "": this is the last one
}

// A ToolServer is an MCP server with the tools that were asked for.
type ToolServer struct {
	Name      string `json:"name"`
	Registry  string `json:"registry"`
	State     string `json:"state"`            // fresh, stale, or unknown if the server has not answered yet
	AgeMS     int64  `json:"age_ms,omitempty"` // since the server last confirmed its tools
	Title     string `json:"title,omitempty"`
	Version   string `json:"version,omitempty"`
	Transport string `json:"transport,omitempty"`
	Private   bool   `json:"private,omitempty"` // the server does not let its tools be shared
	Error     string `json:"error,omitempty"`   // why the state is unknown
	Tools     []Tool `json:"tools,omitempty"`
}

// Age returns the time since the server last confirmed its tools.
func (s ToolServer) Age() time.Duration { return time.Duration(s.AgeMS) * time.Millisecond }

// A Tool is a tool of an MCP server.
type Tool struct {
	Name        string `json:"name"`
	Title       string `json:"title,omitempty"`
	Description string `json:"description,omitempty"` // at most its first 1024 bytes
}

// ToolsPage returns the page of MCP servers at q.Cursor.
func (c *Client) ToolsPage(ctx context.Context, q ToolsQuery) (ToolsPage, error) {
	v := url.Values{}
	set(v, "search", q.Search)
	set(v, "server", q.Server)
	set(v, "cursor", q.Cursor)
	setUint(v, "limit", uint64(max(q.Limit, 0)))
	var page ToolsPage
	_, err := c.call(ctx, call{purpose: toRead, path: "/v1/tools", query: v}, &page)
	return page, err
}

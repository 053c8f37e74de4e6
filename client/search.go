package client

import (
	"context"
	"net/http"
	"time"
)

// FoundTools are the best tools for a query, the best first.
type FoundTools struct {
	Tools []FoundTool `json:"tools"`
	Coverage
}

// FoundSkills are the best skills for a query, the best first.
type FoundSkills struct {
	Skills []FoundSkill `json:"skills"`
	Coverage
}

// Coverage tells of all servers or agents that were searched, whether they match or not.
type Coverage struct {
	AgeMS    int64 `json:"age_ms"`   // of the oldest
	Stale    bool  `json:"stale"`    // one of them is, or their list
	Unknown  int   `json:"unknown"`  // how many could not be searched
	Complete bool  `json:"complete"` // false: the node may not know all names yet
}

// Age returns the age of the oldest record that was searched.
func (c Coverage) Age() time.Duration { return time.Duration(c.AgeMS) * time.Millisecond }

// A FoundTool is a tool with its MCP server.
type FoundTool struct {
	Server string `json:"server"`
	Tool
	Standing
}

// A FoundSkill is a skill with its agent. An agent without skills has no ID, and the
// name and the description of its card.
type FoundSkill struct {
	Agent       string   `json:"agent"`
	ID          string   `json:"id,omitempty"`
	Name        string   `json:"name"`
	Description string   `json:"description,omitempty"` // at most its first 1024 bytes
	Tags        []string `json:"tags,omitempty"`
	Standing
}

// Standing says how well a tool or skill matches, and how old its record is.
type Standing struct {
	Registry string  `json:"registry"`
	Score    float64 `json:"score"` // comparable only within one answer
	AgeMS    int64   `json:"age_ms"`
	Stale    bool    `json:"stale"`
}

// Age returns the time since the registry last confirmed the record.
func (s Standing) Age() time.Duration { return time.Duration(s.AgeMS) * time.Millisecond }

// SearchTools returns the best tools for a name, some words or a task of up to 64 KiB.
// limit is at most 1000, and 0 means the node's default.
func (c *Client) SearchTools(ctx context.Context, query string, limit int) (FoundTools, error) {
	var found FoundTools
	_, err := c.call(ctx, search("/v1/tools/search", query, limit), &found)
	return found, err
}

// SearchSkills is [Client.SearchTools] for the skills of agents.
func (c *Client) SearchSkills(ctx context.Context, query string, limit int) (FoundSkills, error) {
	var found FoundSkills
	_, err := c.call(ctx, search("/v1/skills/search", query, limit), &found)
	return found, err
}

// search is a POST, because a task may not fit into a URL.
func search(path, query string, limit int) call {
	return call{purpose: toRead, method: http.MethodPost, path: path, body: struct {
		Query string `json:"q"`
		Limit int    `json:"limit,omitempty"`
	}{query, limit}}
}

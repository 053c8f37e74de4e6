package toolsearch

// A Searcher searches what one caller may read. A limit of 0 means the default.
type Searcher interface {
	SearchTools(query string, limit int) (Tools, error)
	SearchSkills(query string, limit int) (Skills, error)
}

// Tools are the answer to a search for tools, the best first.
type Tools struct {
	Tools []Tool `json:"tools"`
	Coverage
}

// Skills are the answer to a search for skills, the best first.
type Skills struct {
	Skills []Skill `json:"skills"`
	Coverage
}

// Coverage tells of all servers or agents that were searched. One that has no row
// in the answer counts too, because it may have a better match by now.
type Coverage struct {
	AgeMS    int64 `json:"age_ms"`   // of the oldest
	Stale    bool  `json:"stale"`    // one of them is, or their list
	Unknown  int   `json:"unknown"`  // how many could not be searched
	Complete bool  `json:"complete"` // false: the node may not know all names yet

	Unmatched []string `json:"-"` // if nothing matches, the sorted names of all that were searched
}

// A Tool is a tool of an MCP server.
type Tool struct {
	Server      string `json:"server"`
	Name        string `json:"name"`
	Title       string `json:"title,omitempty"`
	Description string `json:"description,omitempty"`
	Standing
}

// A Skill is a skill of an agent. An agent without skills stands for itself, with
// the name and the description of its card.
type Skill struct {
	Agent       string   `json:"agent"`
	ID          string   `json:"id,omitempty"`
	Name        string   `json:"name"`
	Description string   `json:"description,omitempty"`
	Tags        []string `json:"tags,omitempty"`
	Standing
}

// Standing says how well a row matches, and how old its record is.
type Standing struct {
	Registry string  `json:"registry"`
	Score    float64 `json:"score"` // comparable only within one answer
	AgeMS    int64   `json:"age_ms"`
	Stale    bool    `json:"stale"`
}

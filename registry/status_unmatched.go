package registry

// An Unmatched is a rule, pattern or name of the configuration that has matched nothing on a node.
type Unmatched struct {
	Key   string `json:"key"` // like registries.api.rules[0].path
	Value string `json:"value"`
	Hint  string `json:"hint,omitempty"`
}

package registry

// A MemberStatus is one node of the cluster.
type MemberStatus struct {
	ID      string  `json:"id,omitempty"` // differs between members with the same name
	Name    string  `json:"name"`
	State   string  `json:"state"` // alive, suspect, failed, left, expelled
	Address string  `json:"address"`
	Zone    string  `json:"zone"`
	Version string  `json:"version"`
	Synced  bool    `json:"synced"`
	Lag     uint64  `json:"lag"`
	DelayMS float64 `json:"delay_ms"`
	Problem string  `json:"problem,omitempty"` // a text for people: what is wrong with a member that is alive
	Warning bool    `json:"warning,omitempty"` // the problem may be intended, or other members make up for it
}

package registry

// A MemberStatus is one node of the cluster.
type MemberStatus struct {
	ID      string        `json:"id,omitempty"` // differs between members with the same name
	Name    string        `json:"name"`
	State   string        `json:"state"` // alive, suspect, failed, left, expelled
	Address string        `json:"address"`
	Zone    string        `json:"zone"`
	Version string        `json:"version"`
	Synced  bool          `json:"synced"`
	Lag     uint64        `json:"lag"`
	DelayMS float64       `json:"delay_ms"`
	Problem string        `json:"problem,omitempty"` // a text for people: what is wrong with a member that is alive
	Warning bool          `json:"warning,omitempty"` // the problem may be intended, or other members make up for it
	Duties  *MemberDuties `json:"duties,omitempty"`  // nil: it does not answer, or its version is too old to tell

	Certificates Lines `json:"certificates,omitempty"` // texts for people: those that end soon or have ended, and how to renew them
}

// MemberDuties are the registries and feeds that a member says it has.
type MemberDuties struct {
	Registries []MemberDuty `json:"registries,omitempty"`
	Feeds      []MemberDuty `json:"feeds,omitempty"`
	Draining   bool         `json:"draining,omitempty"` // it is about to stop
}

// A MemberDuty is a registry or a feed of a member.
type MemberDuty struct {
	Name    string `json:"name"`
	Reaches bool   `json:"reaches"`
	Follows bool   `json:"follows"` // it can watch the registry, or is reading the feed
	Shared  bool   `json:"shared"`  // the node that answers has it with the same options, so each can stand in for the other
	Trouble string `json:"trouble,omitempty"`
}

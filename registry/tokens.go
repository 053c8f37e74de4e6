package registry

// A TokenStep changes a bearer token on all members. The zero value changes nothing.
type TokenStep struct {
	Action string `json:"-"`
	Token  string `json:"token,omitempty"` // for [TokenRotate]: the successor; "": the node makes one
	Force  bool   `json:"force,omitempty"` // for [TokenFinish]: although connected leaves need the old token
}

// These are the actions of a [TokenStep].
const (
	TokenRotate = "rotate" // accept a successor too, and hand it to leaves
	TokenFinish = "finish" // accept only the successor
	TokenRevoke = "revoke" // accept neither the token nor any successor
)

// These are the states of a [TokenReport].
const (
	TokenValid    = "valid"
	TokenRotating = "rotating"
	TokenRevoked  = "revoked"
)

// A TokenReport says how far the rotation or revocation of a token has come.
type TokenReport struct {
	Name    string        `json:"name"`
	State   string        `json:"state"`
	Done    bool          `json:"done"` // all members have confirmed the state
	Members []TokenMember `json:"members"`
	Moved   int           `json:"moved"`   // connected leaves that have the newest token for good
	Waiting int           `json:"waiting"` // those that have not
	Leaves  []TokenLeaf   `json:"leaves"`  // of those that wait, up to 100 of each member

	ForLeaves bool `json:"for_leaves,omitempty"` // leaves may connect with the token
	Forgotten bool `json:"forgotten,omitempty"`  // the rotation goes on, but after restarts the members have only the successor's hash

	// These are for the operator's own files.
	Token  string   `json:"token,omitempty"`  // the successor, in the answer to a step until its rotation has ended
	SHA256 string   `json:"sha256,omitempty"` // of the newest successor
	Former []string `json:"former,omitempty"` // the hashes that it replaces, or that are revoked
}

// A TokenMember is a member in a [TokenReport].
type TokenMember struct {
	Name  string `json:"name"`
	Error string `json:"error,omitempty"` // why it has not confirmed
}

// A TokenLeaf is a connected leaf in a [TokenReport].
type TokenLeaf struct {
	Name    string `json:"name"`
	Parent  string `json:"parent"`
	Address string `json:"address"`
	Needs   string `json:"needs"` // why it needs an older token; "": it does not
}

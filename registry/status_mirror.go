package registry

// A MirrorStatus tells of the port of a registry of type http, since the port was opened.
type MirrorStatus struct {
	Name     string            `json:"name"`
	Listen   string            `json:"listen"`   // with the port that the system has chosen
	Requests map[string]uint64 `json:"requests"` // by outcome
	Passed   map[string]uint64 `json:"passed"`   // the requests with the outcome pass, by reason
	// Fetches has what handlers have asked of the mirror, by outcome. They are not among Requests.
	Fetches map[string]uint64 `json:"fetches,omitempty"`
	// MissingVary has the request headers by which responses vary, and which the key `vary` lacks.
	MissingVary []string `json:"missing_vary,omitempty"`
	// CredentialHeaders has the request headers for which reads have passed, because they are named like secrets.
	CredentialHeaders []string `json:"credential_headers,omitempty"`
	// ChangingHeaders has the request headers that are part of names, and have a new value in each request.
	ChangingHeaders []string `json:"changing_headers,omitempty"`
	// AdvisedProfile is the profile whose clients send such requests, if the mirror lacks its settings.
	AdvisedProfile string `json:"advised_profile,omitempty"`
	// StrangerBanned says that the origin of a web site limits the node's stranger, and not the visitors.
	StrangerBanned bool `json:"stranger_banned,omitempty"`
	// RefusedPurges tells people of the last PURGE requests that were refused or widened, and of the remedy.
	RefusedPurges []string `json:"refused_purges,omitempty"`
	// Warnings tell people of signs that an outage would serve other pages of a web site than its origin does, and of the remedy.
	Warnings []string `json:"warnings,omitempty"`
	// Service is the name of the service that is the origin, if it is one.
	Service string `json:"service,omitempty"`
	// Servers are those of an origin that is balanced. A service has one for each healthy instance.
	Servers []ServerStatus `json:"servers,omitempty"`
}

// These are the values of ServerStatus.State.
const (
	ServerUp      = "up"
	ServerLeftOut = "left_out" // it has failed, and has not answered since
)

// A ServerStatus tells of one server of a mirror's origin.
type ServerStatus struct {
	Address   string `json:"address"`
	State     string `json:"state"`
	Busy      int    `json:"busy"`     // the requests that wait for the head of its response
	Requests  uint64 `json:"requests"` // since it has become a server of the origin
	LastError string `json:"last_error,omitempty"`
}

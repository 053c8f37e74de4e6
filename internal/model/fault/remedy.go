package fault

import (
	"cmp"
	"strings"
)

// remedies has no row for [Unknown], because a guess sends the operator the wrong way.
var remedies = map[Cause]string{
	ConnectionRefused:  "start the {server}, let this node through its firewall, or correct {address}",
	ConnectionClosed:   "see that the {server} is not restarting, overloaded or at its limit of connections, and check the scheme and the port in {address}",
	NoRoute:            "repair the network to the {server}, or correct {address}",
	DNS:                "correct the host in {address}, or this machine's DNS",
	Timeout:            "see that the {server} does not hang, and that firewalls let this node through to {address}",
	NoTLS:              "correct the scheme or the port in {address}",
	UnknownAuthority:   "name the authorities that sign the {server}'s certificate in `tls.ca`, or renew that certificate",
	CertificateExpired: "renew the {server}'s certificate, or set this machine's clock",
	CertificateHost:    "write a host of the certificate into {address}, or into `tls.server_name`",
	ClientCertificate:  "give this node such a certificate in `tls.cert` and `tls.key`",
	Credential:         "correct the credentials for the {server}, or give their account the rights that the manual lists for its type",
	NotFound:           "the {server} answers, but has nothing at that path: check {address}, and the paths in its settings",
	BadRequest:         "the {server} answers, but rejects the request: compare its settings with what the error says",
	Throttled:          "raise the {server}'s limit for this node, or call it less often with a lower `rate` or a longer `ttl`",
	ServerError:        "look at the log of the {server}, or of a proxy before it: it is reached, and reports an error",
	NotJSON:            "see that {address} names the API of the {server}, and that no proxy or login page answers in its place",
	Unreadable:         "the {server} answers, but not in the expected form: compare its answer with its settings, and check {address}",
	TooLarge:           "ask the {server} for less at once, or raise `max_bytes` if its type has that key",
	File:               "correct the path of the file that the error names, or let the node read it",
	Plugin:             "correct the plugin or its settings",
}

// A Server has the words for advice about a registry, an origin or a feed's server.
type Server struct {
	Noun    string // as in "start the …"
	Address string // the key that says where it is; "": the advice names none
	Section string // the key of its settings, which the advice puts before theirs; "": it puts them in backticks
	Files   bool   // it is no server, but files on this machine
}

// Remedy returns what to do about a cause, or "" if that is not known.
func (s Server) Remedy(cause Cause) string {
	if s.Files {
		return "correct the file, let the node read it, or correct " + cmp.Or(s.Address, "`path`")
	}
	remedy := remedies[cause]
	if s.Section != "" {
		remedy = strings.NewReplacer(" `", " "+s.Section+".", "`", "").Replace(remedy)
	}
	return strings.NewReplacer("{server}", s.Noun, "{address}", cmp.Or(s.Address, "its address")).Replace(remedy)
}

// RefusalRemedy returns what to do when the origin of a mirror refuses a credential.
func RefusalRemedy(cause Cause, onLeaf bool) string {
	const correct = "correct the mirror's `token_file`, or correct its `headers` and reload"
	switch {
	case cause == MembersCredential:
		return "on the members, " + correct
	case onLeaf:
		return "correct the `token_file` of the mirror on the leaf"
	}
	return correct
}

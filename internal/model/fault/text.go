package fault

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// This file classifies what arrives only as text: the status and the reports of older nodes,
// and the errors of plugins, of gRPC and of libraries. A new kind needs no row here.

// beginnings has how the lines of `degraded` begin on nodes that send no `faults`. The first match counts.
var beginnings = []struct {
	kind  Kind
	texts []string
}{
	{Draining, []string{"draining"}},
	{Loading, []string{"loading:"}},
	{Unsynced, []string{"unsynced"}},
	{MirrorUnusable, []string{"mirror ", "this leaf has not learned the mirror "}},
	{FilterFailing, []string{"filter "}},
	{PluginLagging, []string{"plugin "}},
	{StoreDown, []string{"no store "}},
	{StoreSlow, []string{"store slow"}},
	{StoreFull, []string{"store full"}},
	{NoParent, []string{"no parent:"}},
	{ParentDegraded, []string{"parent "}},
	{NotPassedOn, []string{"an invalidation did not reach "}},
	{ReloadRefused, []string{"the last reload "}},
	{CertificateEnds, []string{"certificate "}},
	{OIDCFailing, []string{"oidc:"}},
	{AuditFailing, []string{"audit log:"}},
	{Expelled, []string{"this node was expelled "}},
	{Alone, []string{"no other node "}},
	{MemberDegraded, []string{"member "}},
	{KeysOutdated, []string{"gossip.secret_file "}},
	{ClusterDegraded, []string{"peer ", "this node ", "an expelled member ", "the members refuse", "there is no majority", "it has no key "}},
}

// signs has what shows a cause, in lower case. The first match counts.
var signs = []struct {
	cause Cause
	texts []string
}{
	{NotJSON, []string{"invalid character '<'", "html or xml, not json"}},
	{DNS, []string{"no such host", "dial tcp: lookup ", "cannot resolve the host"}},
	{ConnectionRefused, []string{"connection refused"}},
	{NoRoute, []string{"no route to ", "network is unreachable"}},
	{UnknownAuthority, []string{"signed by unknown authority"}},
	{CertificateExpired, []string{"certificate has expired"}},
	{CertificateHost, []string{"x509: certificate is valid for", "x509: certificate is not valid for", "x509: cannot validate"}},
	{NoTLS, []string{"look like a tls handshake", "http response to https", "does not speak tls"}},
	{ClientCertificate, []string{"tls: certificate required", "tls: bad certificate", "tls: unknown certificate authority"}},
	{Timeout, []string{"i/o timeout", "timed out", "deadline exceeded", "answer in time", "response in time", "no answer within", "it does not answer"}},
	{ConnectionClosed, []string{"connection reset", "broken pipe", ": eof", "it closed the connection"}},
	{Credential, []string{"authorization violation", "permissions violation", "authentication failed", "authentication expired",
		"authentication_failed", "authorization_failed", "not authorized", "wrongpass ", "noauth ", "noperm "}},
}

var (
	sourceLine = regexp.MustCompile(`(?s)^(registry|feed) ([^ :]+)( down)?[^:]*(?:: (.*))?`)
	httpStatus = regexp.MustCompile(`status ([45]\d\d)\b`)
)

// OfNode returns the faults in the status of a node of any version.
func OfNode(s *registry.NodeStatus) []Fault {
	if len(s.Faults) > 0 {
		return s.Faults
	}
	return Parse(s.Degraded, s.Parent != nil)
}

// OfLeaf returns the faults that a leaf of any version has reported.
func OfLeaf(l *registry.LeafStatus) []Fault {
	if len(l.Faults) > 0 {
		return l.Faults
	}
	return Parse(l.Problems, true)
}

// Parse classifies the lines of `degraded`.
func Parse(lines []string, onLeaf bool) (faults []Fault) {
	for _, line := range lines {
		f := parseLine(line, onLeaf)
		f.Text = line
		faults = append(faults, f)
	}
	return faults
}

func parseLine(line string, onLeaf bool) Fault {
	part := sourceLine.FindStringSubmatch(line)
	if part == nil {
		_, remedy, _ := strings.Cut(line, "; ")
		f := Fault{Kind: kindOf(line), Remedy: remedy}
		if f.Kind == AuditFailing { // its line goes on with counts
			f.Remedy = ""
		}
		return f
	}
	name, down, why := part[2], part[3] != "", Reason{Cause: causeIn(part[4]), Text: part[4]}
	switch {
	case part[1] == "feed":
		return OfFeed(name, down, why)
	case down:
		return Fault{Kind: RegistryDown, Subject: name, Cause: why.Cause}
	case strings.HasPrefix(why.Text, "the origin refuses the members' "):
		return Fault{Kind: RegistryRefuses, Subject: name, Cause: MembersCredential, Remedy: RefusalRemedy(MembersCredential, onLeaf)}
	case strings.HasPrefix(why.Text, "the origin refuses "):
		return Fault{Kind: RegistryRefuses, Subject: name, Cause: Credential, Remedy: RefusalRemedy(Credential, onLeaf)}
	}
	return Fault{Kind: RegistryDegraded, Subject: name}
}

func kindOf(line string) Kind {
	for _, row := range beginnings {
		if slices.ContainsFunc(row.texts, func(text string) bool { return strings.HasPrefix(line, text) }) {
			return row.kind
		}
	}
	return Other
}

func causeIn(text string) Cause {
	if found := httpStatus.FindStringSubmatch(text); found != nil {
		status, _ := strconv.Atoi(found[1]) // it has three digits
		return OfStatus(status)
	}
	text = strings.ToLower(text)
	for _, row := range signs {
		if slices.ContainsFunc(row.texts, func(sign string) bool { return strings.Contains(text, sign) }) {
			return row.cause
		}
	}
	return Unknown
}

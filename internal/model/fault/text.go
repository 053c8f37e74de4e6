package fault

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// This file classifies what arrives only as text, such as the errors of plugins, of gRPC and of libraries.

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

var httpStatus = regexp.MustCompile(`status ([45]\d\d)\b`)

// OfLeaf returns the faults that a leaf has reported. A report that would be too large has only their texts.
func OfLeaf(l *registry.LeafStatus) []Fault {
	if len(l.Faults) > 0 {
		return l.Faults
	}
	return FromTexts(Other, l.Problems)
}

// FromTexts returns a fault of one kind for each text. A remedy follows the first semicolon.
func FromTexts(kind Kind, texts []string) (faults []Fault) {
	for _, text := range texts {
		_, remedy, _ := strings.Cut(text, "; ")
		faults = append(faults, Fault{Kind: kind, Text: text, Remedy: remedy})
	}
	return faults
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

package edgecache

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// A DNSType is a type of DNS records.
type DNSType int32

// The types that [LookupDNS] can ask for.
const (
	TypeA    DNSType = 1
	TypeTXT  DNSType = 16
	TypeAAAA DNSType = 28
	TypeSRV  DNSType = 33
)

// ErrNoSuchName is the error of [LookupDNS] if the DNS server says that the name does
// not exist.
var ErrNoSuchName = errors.New("no such name")

// A DNSRecord is a record of a DNS answer.
type DNSRecord struct {
	Name string // with a dot at the end
	TTL  time.Duration
	Type string // as in a zone file: "SRV"
	Data string // as in a zone file: "10 5 8080 a.example.com."
}

// SRV returns the fields of an SRV record. ok is false for any other record.
func (r DNSRecord) SRV() (priority, weight, port uint16, target string, ok bool) {
	_, err := fmt.Sscanf(r.Data, "%d %d %d %s", &priority, &weight, &port, &target)
	return priority, weight, port, target, r.Type == "SRV" && err == nil
}

const maxDNS = 64 << 10

// LookupDNS asks the host's DNS server. The records are those of the answer and of its
// additional section, so they may have other names and types. It needs ABI 1.3,
// `dns: true` in the manifest, and a grant such as "dns:*.example.com".
func LookupDNS(kind DNSType, name string) ([]DNSRecord, error) {
	buffer := make([]byte, maxDNS) // a smaller one could make a second query necessary
	n := hostDNS(kind, name, buffer)
	switch {
	case Code(n) == errNotFound:
		return nil, fmt.Errorf("DNS lookup of %s: %w", name, ErrNoSuchName)
	case n > len(buffer):
		return nil, Failed(ErrTooLarge, "DNS lookup of %s: %v", name, ErrTooLarge)
	case n < 0:
		return nil, Failed(Code(n), "DNS lookup of %s: %v", name, Code(n))
	}
	var records []DNSRecord
	for line := range strings.Lines(string(buffer[:n])) {
		r, ok := parseDNS(strings.TrimSuffix(line, "\n"))
		if !ok {
			return nil, Failed(ErrInternal, "DNS lookup of %s: %q: a name, a TTL, a type and data expected", name, line)
		}
		records = append(records, r)
	}
	return records, nil
}

func parseDNS(line string) (DNSRecord, bool) {
	fields := strings.SplitN(line, " ", 4)
	if len(fields) < 4 {
		return DNSRecord{}, false
	}
	seconds, err := strconv.ParseUint(fields[1], 10, 32)
	return DNSRecord{fields[0], time.Duration(seconds) * time.Second, fields[2], fields[3]}, err == nil
}

//go:build !wasip1

package edgecache

import (
	"errors"
	"testing"
	"time"
)

func TestLookupDNSTellsNoRecordsFromNoName(t *testing.T) {
	Zone("_web._tcp.test. 30 SRV 10 5 8080 a.test.", "a.test. 5 A 10.0.0.1")
	records, err := LookupDNS(TypeSRV, "_web._tcp.test")
	if err != nil || len(records) != 2 || records[1] != (DNSRecord{"a.test.", 5 * time.Second, "A", "10.0.0.1"}) {
		t.Fatalf("%+v, %v", records, err)
	}
	if priority, weight, port, target, ok := records[0].SRV(); !ok || priority != 10 || weight != 5 || port != 8080 || target != "a.test." {
		t.Errorf("SRV: %d %d %d %s %t", priority, weight, port, target, ok)
	}
	if records, err := LookupDNS(TypeTXT, "a.test"); err != nil || records != nil {
		t.Errorf("no such records: %+v, %v", records, err)
	}
	if _, err := LookupDNS(TypeA, "b.test"); !errors.Is(err, ErrNoSuchName) {
		t.Errorf("no such name: %v", err)
	}
}

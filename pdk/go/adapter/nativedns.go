//go:build !wasip1

package edgecache

import "strings"

// hostDNS answers from the test's zone, with the addresses of SRV targets as a server
// adds them.
func hostDNS(kind DNSType, name string, buffer []byte) int {
	types := map[DNSType]string{TypeA: "A", TypeTXT: "TXT", TypeAAAA: "AAAA", TypeSRV: "SRV"}
	text, exists := zoneLines(name, types[kind])
	for line := range strings.Lines(text) {
		r, _ := parseDNS(line)
		if _, _, _, target, ok := r.SRV(); ok {
			v4, _ := zoneLines(target, "A")
			v6, _ := zoneLines(target, "AAAA")
			text += v4 + v6
		}
	}
	return copied(text, exists, buffer)
}

func zoneLines(name, kind string) (text string, exists bool) {
	for _, line := range native.zone {
		r, ok := parseDNS(line)
		if !ok {
			panic("edgecache: " + line + ": a record such as \"a.example.com. 30 A 10.0.0.1\" expected")
		}
		if strings.EqualFold(strings.TrimSuffix(r.Name, "."), strings.TrimSuffix(name, ".")) {
			exists = true
			if r.Type == kind {
				text += line + "\n"
			}
		}
	}
	return text, exists
}

package server

import "strings"

// lowerHost rewrites Host in its buffer, so that all spellings of a host share their entries. The origin
// gets the same spelling, because otherwise it could answer for one host and be stored for another.
func (r *request) lowerHost() {
	host := asBytes(r.get("Host"))
	for i, c := range host {
		if c < 'A' || c > 'Z' {
			continue
		}
		if strings.Contains(r.target, "-SignedHeaders=") { // a presigned URL covers the host as it is written
			return
		}
		host[i] += 'a' - 'A'
	}
}

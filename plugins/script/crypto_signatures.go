package script

import (
	"crypto/sha256"
	"encoding/binary"
	"sync"
)

// mostSignatures takes about a megabyte.
const mostSignatures = 1 << 14

// Signatures are those that a script has lately found valid. A client shows one token many times, and its check
// depends on nothing but the algorithm, the key, the signature and the data. Wrong ones are not remembered, so
// only the owner of a key can fill the set. The zero value is ready, and safe for concurrent use.
type Signatures struct {
	mu    sync.Mutex // protects the field below
	valid map[[sha256.Size]byte]struct{}
}

// check returns the result of verify for a request and its data, and calls it unless it has said true before.
func (s *Signatures) check(request, data []byte, verify func() (bool, error)) (bool, error) {
	var id [sha256.Size]byte
	all := sha256.New()
	all.Write(binary.AppendUvarint(nil, uint64(len(request))))
	all.Write(request)
	all.Write(data)
	all.Sum(id[:0])
	if s.has(id) {
		return true, nil
	}
	valid, err := verify()
	if valid && err == nil {
		s.add(id)
	}
	return valid, err
}

func (s *Signatures) has(id [sha256.Size]byte) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, ok := s.valid[id]
	return ok
}

// add makes room by forgetting a random one.
func (s *Signatures) add(id [sha256.Size]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.valid == nil {
		s.valid = map[[sha256.Size]byte]struct{}{}
	}
	for other := range s.valid {
		if len(s.valid) < mostSignatures {
			break
		}
		delete(s.valid, other)
	}
	s.valid[id] = struct{}{}
}

package mirror

import (
	"hash/crc32"
	"slices"
	"sync"
)

// One 403 says nothing of a credential, because S3 and others give it for a path that they lack.
// The credential counts as refused once as many different paths have got it without a success between.
const (
	forbiddenServed = 3  // paths that the origin has served before
	forbiddenAny    = 20 // any paths; a package manager asks for several missing ones in a row
)

// ForbiddenPaths tells a refused credential from missing paths. It is safe for concurrent use.
type ForbiddenPaths struct {
	mu        sync.Mutex   // protects the fields below
	served    [1024]uint32 // hashes of paths; a later one takes the slot of an earlier one
	streak    []uint32     // hashes of the paths that have got 403 since the last success
	wasServed int          // how many of those are in served
}

// NoteServed notes a success.
func (f *ForbiddenPaths) NoteServed(path string) {
	hash := crc32.ChecksumIEEE([]byte(path))
	f.mu.Lock()
	defer f.mu.Unlock()
	*f.slot(hash) = hash
	f.streak, f.wasServed = f.streak[:0], 0
}

// Reset forgets the refusals, which were those of another credential.
func (f *ForbiddenPaths) Reset() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.streak, f.wasServed = f.streak[:0], 0
}

// NoteForbidden reports whether the credential counts as refused.
func (f *ForbiddenPaths) NoteForbidden(path string) bool {
	hash := crc32.ChecksumIEEE([]byte(path))
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.streak) < forbiddenAny && !slices.Contains(f.streak, hash) {
		f.streak = append(f.streak, hash)
		if *f.slot(hash) == hash {
			f.wasServed++
		}
	}
	return f.wasServed >= forbiddenServed || len(f.streak) >= forbiddenAny
}

func (f *ForbiddenPaths) slot(hash uint32) *uint32 { return &f.served[hash%uint32(len(f.served))] }

package rollout

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/plugins/artifact"
)

const (
	mostUploads = 4                // a further one evicts the oldest
	keptFor     = 15 * time.Minute // uploads, and the trials of a dry run
)

// uploads are the modules that clients have sent for rollouts. They stay in memory, since
// nobody has verified them yet.
type uploads struct {
	mu   sync.Mutex // protects list
	list []*upload
}

type upload struct {
	sha256 string
	bytes  []byte
	began  time.Time
}

// Upload takes the next piece of the module with this hash. Offset 0 begins anew.
func (m *Member) Upload(sum string, offset int, piece []byte) error {
	if !hexSHA256.MatchString(sum) {
		return fmt.Errorf("sha256: %.70q: 64 hexadecimal digits in lower case expected", sum)
	}
	if offset < 0 || offset > artifact.MaxModule-len(piece) {
		return fmt.Errorf("offset: a module has at most %d bytes", artifact.MaxModule)
	}
	if offset == 0 {
		m.uploads.drop(func(u *upload) bool { return u.sha256 == sum })
	}
	all := &m.uploads
	all.mu.Lock()
	defer all.mu.Unlock()
	if offset == 0 {
		all.list = append(slices.Delete(all.list, 0, max(0, len(all.list)+1-mostUploads)), &upload{sha256: sum, began: time.Now()})
	}
	u := all.findLocked(sum)
	if len(u.bytes) != offset {
		return fmt.Errorf("offset: %d: the node has %d bytes of this module; that number or 0 expected", offset, len(u.bytes))
	}
	u.bytes = append(u.bytes, piece...)
	return nil
}

// findLocked returns an empty upload if there is none with this hash.
func (all *uploads) findLocked(sum string) *upload {
	if i := slices.IndexFunc(all.list, func(u *upload) bool { return u.sha256 == sum }); i >= 0 {
		return all.list[i]
	}
	return &upload{}
}

// whole returns a module of which all pieces have come.
func (all *uploads) whole(sum string) ([]byte, error) {
	all.mu.Lock()
	module := all.findLocked(sum).bytes
	all.mu.Unlock()
	if len(module) == 0 {
		return nil, fmt.Errorf("no module with the sha256 %.64s was uploaded in the last %d minutes", sum, int(keptFor.Minutes()))
	}
	if got := fmt.Sprintf("%x", sha256.Sum256(module)); got != sum {
		return nil, fmt.Errorf("the %d bytes that were uploaded have the sha256 %s, and %s is expected", len(module), got, sum)
	}
	return module, nil
}

func (all *uploads) drop(which func(*upload) bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.list = slices.DeleteFunc(all.list, which)
}

package guest

import "time"

// UnusedFor is the time without a call after which a pool closes an instance that a burst
// has left behind. It is longer than the default TTL, so refreshes keep theirs.
const UnusedFor = 50 * time.Second

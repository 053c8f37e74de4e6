package duty

// A Peer is another member of the cluster, as one who calls it sees it.
type Peer struct {
	ID        uint64
	Name      string
	Connected bool
	TooOld    bool   // its release takes no calls
	Minor     uint16 // of its protocol; 0: not known
}

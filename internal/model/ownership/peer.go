package ownership

// A Peer is another member of the cluster, as one who calls it sees it.
type Peer struct {
	ID        uint64
	Name      string
	Connected bool
}

package link

// The first byte of a frame is its kind. Kinds below FirstLease are this package's.
const (
	FirstLease  = 32
	FirstCopies = 64
	lastCopies  = 127
	// KindBodies is the kind of the frames of package transfer.
	KindBodies = lastCopies
	// KindModules is the same for the files of plugins. It is the first kind of package deployed.
	KindModules  = 128
	lastDeployed = 143
	// KindSnapshots is the same for the snapshots of freezes. It is the first kind of package freeze.
	KindSnapshots = 144
	lastFreezes   = 159
)

// A Handler is told what happens on connections. For one connection the calls come
// one at a time and in order, and on a leaf Ended returns before the next connection's
// Connected. While a call runs, nothing is read from that connection.
type Handler interface {
	Connected(c *Conn)
	// Received may keep the frame, which is never empty. It ignores unknown kinds.
	Received(c *Conn, frame []byte)
	// Ended is the last call. err is never nil.
	Ended(c *Conn, err error)
}

// Split gives each frame to the handler that its kind belongs to. Freezes and Lease learn of a
// connection first, and of its end last. Each may be nil.
type Split struct{ Freezes, Lease, Deployed, Copies Handler }

func (s Split) Connected(c *Conn) {
	for _, h := range []Handler{s.Freezes, s.Lease, s.Deployed, s.Copies} {
		if h != nil {
			h.Connected(c)
		}
	}
}

func (s Split) Received(c *Conn, frame []byte) {
	switch kind := frame[0]; {
	case kind >= FirstLease && kind < FirstCopies && s.Lease != nil:
		s.Lease.Received(c, frame)
	case kind >= FirstCopies && kind <= lastCopies && s.Copies != nil:
		s.Copies.Received(c, frame)
	case kind >= KindModules && kind <= lastDeployed && s.Deployed != nil:
		s.Deployed.Received(c, frame)
	case kind >= KindSnapshots && kind <= lastFreezes && s.Freezes != nil:
		s.Freezes.Received(c, frame)
	}
}

func (s Split) Ended(c *Conn, err error) {
	for _, h := range []Handler{s.Copies, s.Deployed, s.Lease, s.Freezes} {
		if h != nil {
			h.Ended(c, err)
		}
	}
}

// Package transport keeps streams of frames between the nodes of a cluster.
// Each stream has its own TLS 1.3 connection, with one bidirectional gRPC
// stream on it. [Transport] dials and accepts, and [Stream] sends.
//
// # Who is let in
//
// With certificate files, both ends show a certificate that the CA has signed.
// The CA is then the authority of the cluster: whoever holds one of its
// certificates for client and server use is a node. Host names are not checked,
// because nodes come and go under any address. So the CA must sign for this
// cluster only, or there must be a keyring as well.
//
// Without certificate files, each node makes a certificate when it starts,
// which proves nothing. With a keyring, both ends prove that they share a key,
// by an HMAC over a value that is unique to the TLS session. Whoever sits
// between two nodes has two sessions, and cannot use the proof from one in the
// other. With certificate files and a keyring, both checks apply. With neither,
// only loopback addresses are served and dialed, unless Options.Insecure is
// set.
//
// A client that asks for the protocol of [Guests] is handed over before any of this.
//
// # Frames
//
// Frames arrive in the order in which they were sent, but some may be missing.
// [Stream.Send] never blocks: if the queue is full, it drops the frame and
// returns false. From then on the stream drops every frame until its queue is
// empty, and then calls Options.Overflowed. So the missing frames are one gap,
// which begins with the first frame that Send refused. A stream that breaks
// also loses the frames that were under way.
//
// A caller sends frames that can wait only while [Stream.HasRoom], and cuts long
// ones into pieces. Then they cause no gap, and hardly delay the others.
//
// # Dead peers
//
// If nothing arrives on a connection for 10 s, gRPC sends a ping. A ping that
// is not answered within 2 s ends the stream. Where the system has a TCP user
// timeout, data that is not acknowledged for 2 s ends it too. A caller that
// needs to know earlier sends frames of its own and expects answers.
package transport

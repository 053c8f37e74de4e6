package http

import (
	"bufio"
	"io"
	"net"
)

// A longReader passes a long answer to fasthttp, which calls WriteTo if a body has
// that, and never Read.
//
// Thousands may read such an answer slowly. While fasthttp writes it, each of them
// costs its buffers, its context and a deep stack. So fasthttp writes the headers only,
// and the connection keeps the body as its rest. Once fasthttp has no other request to
// answer, it returns, and goOn sends the rest with almost no memory.
type longReader struct {
	io.Reader // nil
	conn      net.Conn
	pieces    pieces
	size      int64
}

// WriteTo implements io.WriterTo. fasthttp passes its buffer.
func (r *longReader) WriteTo(w io.Writer) (int64, error) {
	if stream, ok := r.conn.(*streamConn); ok {
		return r.size, sendPieces(stream, r.pieces)
	}
	out := w.(*bufio.Writer)
	if err := out.Flush(); err != nil {
		return 0, err
	}
	if c, plain := r.conn.(*conn); plain {
		c.sendLater(r.pieces)
		return r.size, nil
	}
	// TLS has to encrypt the body before anything that follows, so it is sent now, and
	// only the buffer for writing is given up.
	size := out.Size()
	*out = bufio.Writer{}
	err := sendPieces(r.conn, r.pieces)
	*out = *bufio.NewWriterSize(r.conn, size)
	return r.size, err
}

// sendPieces writes pieces to a connection. It gathers short ones, so that they do not
// need a write each.
func sendPieces(to net.Conn, p pieces) error {
	var short []byte
	for piece := range p {
		if len(short)+len(piece) <= longBody {
			short = append(short, piece...)
			continue
		}
		for _, text := range [...]string{asString(short), piece} {
			if _, err := writePieces(to, onePiece(text), writeBlock); err != nil {
				return err
			}
		}
		short = short[:0]
	}
	_, err := writePieces(to, onePiece(asString(short)), writeBlock)
	return err
}

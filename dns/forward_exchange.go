package dns

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"net"
)

// An exchange is a query for another server.
type exchange struct {
	network string
	query   []byte
	end     int // of its question
	limit   int // the most bytes that the answer should have
}

// with sends the query to a server, with a port and an ID that nobody can guess. An
// answer over UDP that is longer than the limit is cut one byte after that.
func (e *exchange) with(ctx context.Context, server string) ([]byte, error) {
	c, err := new(net.Dialer).DialContext(ctx, e.network, server)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	binary.BigEndian.PutUint16(e.query, uint16(rand.Uint32()))
	if e.network == "tcp" {
		return e.overStream(c)
	}
	if _, err := c.Write(e.query); err != nil {
		return nil, err
	}
	reply := make([]byte, e.limit+1)
	for {
		n, err := c.Read(reply)
		if err != nil {
			return nil, err
		}
		if e.isAnswer(reply[:n]) {
			return reply[:n], nil
		}
	}
}

var errNoAnswer = errors.New("the server sent something else than an answer")

func (e *exchange) overStream(c net.Conn) ([]byte, error) {
	if _, err := c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(e.query))), e.query...)); err != nil {
		return nil, err
	}
	head := make([]byte, 2)
	if _, err := io.ReadFull(c, head); err != nil {
		return nil, err
	}
	reply := make([]byte, binary.BigEndian.Uint16(head))
	if _, err := io.ReadFull(c, reply); err != nil {
		return nil, err
	}
	if !e.isAnswer(reply) {
		return nil, errNoAnswer
	}
	return reply, nil
}

// isAnswer reports whether a reply belongs to the query (RFC 5452, section 9.1). A
// server may leave the question out of an error.
func (e *exchange) isAnswer(reply []byte) bool {
	if len(reply) < headerLength || reply[0] != e.query[0] || reply[1] != e.query[1] || reply[2]&flagReply == 0 {
		return false
	}
	if !hasQuestion(reply) {
		return true
	}
	for i := headerLength; i < e.end; i++ {
		if i == len(reply) || lower(reply[i]) != lower(e.query[i]) {
			return false
		}
	}
	return true
}

func hasQuestion(message []byte) bool { return binary.BigEndian.Uint16(message[4:]) > 0 }

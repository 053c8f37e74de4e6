package adapter

import (
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
)

// A chance gives a guest the same random bytes in a recording and in its playback.
// Guests of a node have none.
type chance struct {
	seed      string
	instances int  // how many have started
	used      bool // a guest has asked for random bytes
}

// source returns the bytes for the next instance, or nil if there is no seed. Each
// instance has its own, because a real registry may refuse two clients with one id.
func (c *chance) source() io.Reader {
	if c.seed == "" {
		return nil
	}
	c.instances++
	return draws{c, rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, c.seed, " ", c.instances)))}
}

type draws struct {
	of    *chance
	bytes io.Reader
}

func (d draws) Read(b []byte) (int, error) {
	d.of.used = true
	return d.bytes.Read(b)
}

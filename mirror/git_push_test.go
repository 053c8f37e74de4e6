package mirror_test

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"crypto/sha1"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

// packedCommit returns the id of a commit, and its entry in a pack.
func packedCommit(parents ...string) (id, entry string) {
	text := "tree " + strings.Repeat("1", 40) + "\nparent " + strings.Join(parents, "\nparent ") + "\n\nparent " + strings.Repeat("f", 40) + "\n"
	packed := bytes.NewBuffer(binary.AppendUvarint([]byte{0x90 | byte(len(text)&15)}, uint64(len(text)>>4)))
	w := zlib.NewWriter(packed)
	fmt.Fprint(w, text)
	w.Close()
	return fmt.Sprintf("%x", sha1.Sum(fmt.Appendf(nil, "commit %d\x00%s", len(text), text))), packed.String()
}

func TestOnlyAPushThatCreatesOrMovesForwardOnlyAdds(t *testing.T) {
	none, base, other := strings.Repeat("0", 40), strings.Repeat("a", 40), strings.Repeat("f", 40)
	first, firstEntry := packedCommit(base)
	merge, mergeEntry := packedCommit(strings.Repeat("b", 40), first)
	lines := func(all ...string) (text string) {
		for _, line := range all {
			text += fmt.Sprintf("%04x%s", len(line)+4, line)
		}
		return text + "0000"
	}
	move := func(from, to string) string { return from + " " + to + " refs/heads/main\x00 report-status" }
	pack := "PACK\x00\x00\x00\x02\x00\x00\x00\x02" + mergeEntry + firstEntry
	for name, c := range map[string]struct {
		body string
		adds bool
	}{
		"the probe before a large push": {lines(), true},
		"a new branch":                  {lines(move(none, merge)) + pack, true},
		"two commits":                   {lines("shallow "+other, move(base, merge)) + pack, true},
		"with options":                  {lines(move(base, first)) + lines("ci.skip") + pack, true},
		"a forced push":                 {lines(move(other, merge)) + pack, false},
		"a second branch is reset":      {lines(move(base, merge), move(merge, first)) + pack, false},
		"a deletion":                    {lines(move(base, none)), false},
		"a pack that is cut short":      {lines(move(base, merge)) + pack[:len(pack)-20], false},
		"no commands":                   {"{}", false},
	} {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		fmt.Fprint(w, c.body)
		w.Close()
		if mirror.PushOnlyAdds([]byte(c.body)) != c.adds || mirror.PushOnlyAdds(packed.Bytes()) != c.adds {
			t.Errorf("%s: want %t", name, c.adds)
		}
	}
}

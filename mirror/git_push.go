package mirror

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"crypto/sha1" //nolint:gosec // git names its commits so
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// A push that deletes or rewrites a branch may be meant to remove a secret, so no outage may bring the former state
// back. The request does not say whether it is forced, but its pack begins with the new commits, see gitformat-pack(5).

// PushHead is how much of a push [PushOnlyAdds] reads, packed or not.
const PushHead = 1 << 20

// IsPush reports whether a request has the commands of a push.
func IsPush(request Fields) bool {
	return strings.HasPrefix(request.Get("Content-Type"), "application/x-git-receive-pack-request")
}

// PushOnlyAdds reports whether the beginning of a push proves that it only creates references, or moves them forward.
func PushOnlyAdds(head []byte) bool {
	var body io.Reader = bytes.NewReader(head)
	if unpacked, err := gzip.NewReader(bytes.NewReader(head)); err == nil {
		body = io.LimitReader(unpacked, PushHead)
	}
	r := bufio.NewReader(body)
	lines, ok := readPacketLines(r)
	if !ok {
		return false
	}
	var parents map[string][]string
	for _, line := range lines {
		from, rest, _ := strings.Cut(line, " ")
		if from == "shallow" || from != "" && strings.Trim(from, "0") == "" {
			continue
		}
		if parents == nil {
			parents = readCommits(r, len(from) == 2*sha256.Size)
		}
		if to, _, _ := strings.Cut(rest, " "); !descends(parents, to, from) {
			return false
		}
	}
	return true
}

// readPacketLines reads up to a flush, see gitprotocol-common(5).
func readPacketLines(r *bufio.Reader) (lines []string, ok bool) {
	for {
		var size [4]byte
		_, _ = io.ReadFull(r, size[:]) // what is missing is no digit
		n, err := strconv.ParseUint(string(size[:]), 16, 16)
		if err != nil || n <= uint64(len(size)) {
			return lines, err == nil && n == 0
		}
		line := make([]byte, int(n)-len(size))
		if _, err := io.ReadFull(r, line); err != nil {
			return lines, false
		}
		lines = append(lines, string(line))
	}
}

// These are types of objects in a pack.
const (
	packedCommit   = 1
	packedTag      = 4
	packedOfsDelta = 6
	packedRefDelta = 7
)

// readCommits returns the parents of each commit at the beginning of a pack. It leaves out those that are deltas.
func readCommits(r *bufio.Reader, bySHA256 bool) map[string][]string {
	parents, sum := map[string][]string{}, sha1.New() //nolint:gosec // see above
	if bySHA256 {
		sum = sha256.New()
	}
	if next, _ := r.Peek(len("PACK")); string(next) != "PACK" {
		readPacketLines(r) // the options of the push
	}
	_, _ = r.Discard(len("PACK") + 8) // its version, and the number of its objects
	for left := int64(8 * PushHead); left > 0; {
		first, _ := r.ReadByte() // 0 is no type
		if first&0x80 != 0 {
			_, _ = binary.ReadUvarint(r) // the rest of the size
		}
		kind := first >> 4 & 7
		switch kind {
		case packedCommit, packedTag:
		case packedOfsDelta:
			_, _ = binary.ReadUvarint(r) // its bytes are chained alike
		case packedRefDelta:
			_, _ = r.Discard(sum.Size())
		default:
			return parents
		}
		packed, err := zlib.NewReader(r)
		if err != nil {
			break
		}
		object, err := io.ReadAll(io.LimitReader(packed, left))
		if err != nil {
			break
		}
		if left -= int64(len(object)) + 1<<10; kind != packedCommit { // so many empty objects end the loop too
			continue
		}
		sum.Reset()
		fmt.Fprintf(sum, "commit %d\x00%s", len(object), object)
		id := hex.EncodeToString(sum.Sum(nil))
		header, _, _ := strings.Cut(string(object), "\n\n")
		for line := range strings.SplitSeq(header, "\n") {
			if parent, ok := strings.CutPrefix(line, "parent "); ok {
				parents[id] = append(parents[id], parent)
			}
		}
	}
	return parents
}

// descends reports whether a commit has an ancestor.
func descends(parents map[string][]string, commit, ancestor string) bool {
	seen := map[string]bool{}
	for next := []string{commit}; len(next) > 0; next = next[1:] {
		if id := next[0]; !seen[id] {
			seen[id], next = true, append(next, parents[id]...)
		}
	}
	return seen[ancestor]
}

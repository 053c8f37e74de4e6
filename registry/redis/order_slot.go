package redis

import (
	"strconv"
	"strings"
)

const slots = 16384

// slotTags has a hash tag for each slot of a cluster: the lowest number that hashes to
// it. The tags are part of keys in Redis, so they must never change.
type slotTags [slots]int32

func newSlotTags() *slotTags {
	var tags slotTags
	for n, left := 1, slots; left > 0; n++ {
		if slot := slotOf(strconv.Itoa(n)); tags[slot] == 0 {
			tags[slot] = int32(n)
			left--
		}
	}
	return &tags
}

// of returns a tag that puts another key into the slot of key.
func (t *slotTags) of(key string) string { return "{" + strconv.Itoa(int(t[slotOf(key)])) + "}" }

// slotOf follows the specification of Redis Cluster: CRC-16/XMODEM of the key, or of
// the text between its first braces.
func slotOf(key string) int {
	_, rest, _ := strings.Cut(key, "{")
	if tag, _, closed := strings.Cut(rest, "}"); closed && tag != "" {
		key = tag
	}
	var crc uint16
	for i := range len(key) {
		crc ^= uint16(key[i]) << 8
		for range 8 {
			crc = crc<<1 ^ crc>>15*0x1021
		}
	}
	return int(crc) % slots
}

package cache

import (
	"github.com/edgecache/edgecache/registry"
)

// recordDigest is equal for records that a leaf need not be sent again. It is 0 for nil.
func recordDigest(rec *registry.Record) uint64 {
	if rec == nil {
		return 0
	}
	w := rec.Wishes
	sum := rec.Hash()
	for _, n := range [...]uint64{rec.Revision.Epoch, rec.Revision.Order, uint64(w.TTL), uint64(w.StaleWhileRevalidate), uint64(w.StaleIfError)} {
		sum = mix(sum, n)
	}
	if w.NoStore {
		sum = mix(sum, 1)
	}
	return mixText(sum, rec.Revision.Token) | 1
}

// listDigest is equal for lists that a leaf need not be sent again. It is never 0.
func listDigest(names []string, tags map[string][]string) (sum uint64) {
	for _, name := range names {
		sum = mixText(sum, name)
		of, ok := tags[name]
		for _, tag := range of {
			sum = mixText(sum, tag)
		}
		if ok {
			sum = mix(sum, uint64(len(of))+1)
		}
	}
	return sum | 1
}

func mixRecord(sum uint64, rec *registry.Record) uint64 {
	return mix(mixText(sum, rec.Key.Name), recordDigest(rec))
}

func mix(sum, n uint64) uint64 {
	sum = (sum ^ n) * 0x9e3779b97f4a7c15
	return sum ^ sum>>29
}

func mixText(sum uint64, text string) uint64 {
	for i := range len(text) {
		sum = mix(sum, uint64(text[i]))
	}
	return mix(sum, uint64(len(text))<<8)
}

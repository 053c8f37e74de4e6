package node

import (
	"crypto/sha256"
	"os"
	"reflect"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/strictyaml"
)

// settingsOf returns a digest of all that a source or a feed is opened with: the keys of its
// entry, and the content of the files that they name. It leaves out the keys in except.
func settingsOf(fields []strictyaml.Field, except ...string) string {
	options := optionsOf(fields)
	var files []string
	for _, o := range options {
		if path, ok := o.value.(string); ok && isInput("."+o.key) {
			files = append(files, path)
		}
	}
	return outbound.Identity(digestOf("", options, except), digestOfFiles(files))
}

// freshnessKeys returns the keys of the section `cache` that a registry may set for itself.
func freshnessKeys() (keys []string) {
	for _, f := range strictyaml.Fields(reflect.ValueOf(&cache.Overrides{}).Elem()) {
		keys = append(keys, f.Key)
	}
	return keys
}

// digestOfFiles returns a digest of the content of files. One that cannot be read counts as
// empty, because its user reports that.
func digestOfFiles(paths []string) string {
	sums := map[string][]byte{}
	for _, path := range paths {
		sum := sha256.New()
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() { // Reading a pipe would take its content away.
			text, _ := os.ReadFile(path)
			sum.Write(text)
		}
		sums[path] = sum.Sum(nil)
	}
	return outbound.Identity(sums)
}

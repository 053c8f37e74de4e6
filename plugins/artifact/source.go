package artifact

import (
	_ "crypto/sha256" // package digest needs it linked
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/opencontainers/go-digest"
	"oras.land/oras-go/v2/registry"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

const ociScheme = "oci://"

// IsRemote reports whether a source must be downloaded.
func IsRemote(source string) bool {
	return IsOCI(source) || strings.HasPrefix(source, "https://") || strings.HasPrefix(source, "http://")
}

// IsOCI reports whether a source is in an OCI registry.
func IsOCI(source string) bool { return strings.HasPrefix(source, ociScheme) }

// Shown returns a source without its secrets, such as the query of a signed URL.
func Shown(source string) string {
	if _, err := parse(source); !IsRemote(source) || IsOCI(source) && err == nil {
		return source
	}
	return textfile.WithoutLogin(source)
}

// Host returns the host of a remote source, with the port if the source has one.
func Host(source string) string {
	p, _ := parse(source) // a source with a mistake has no host
	return p.host
}

// Unversioned returns a source without the tag and the digest.
func Unversioned(source string) string {
	if p, err := parse(source); err == nil && p.url == nil {
		return ociScheme + p.host + "/" + p.reference.Repository
	}
	return source
}

// CheckPinned returns an error unless a remote source names one content for ever. pin is
// the module's SHA-256 hash from the configuration, or "".
func CheckPinned(source, pin string) error {
	p, err := parse(source)
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", Shown(source), err)
	case p.url != nil && pin == "":
		return fmt.Errorf("%s: a URL needs the key sha256 beside it: `edgecache plugin inspect %[1]s` prints the hash", Shown(source))
	case p.url == nil && p.digest == "":
		return fmt.Errorf("%s: a tag can move, so @sha256:… must follow it: `edgecache plugin inspect %[1]s` prints the pinned form", source)
	}
	return nil
}

// A place is a parsed remote source.
type place struct {
	host      string
	url       *url.URL           // nil: the place is in an OCI registry
	reference registry.Reference // names the digest, or else the tag
	digest    digest.Digest      // "": the reference has only a tag
}

var errLogin = errors.New("a login in the address would show in logs; a credentials file (Docker's config.json) expected")

func parse(source string) (place, error) {
	if rest, ok := strings.CutPrefix(source, ociScheme); ok {
		return parseReference(rest)
	}
	u, err := url.Parse(source)
	switch {
	case err != nil || u.Hostname() == "":
		return place{}, errors.New("https://host/path expected")
	case u.User != nil:
		return place{}, errLogin
	}
	return place{host: u.Host, url: u}, nil
}

func parseReference(text string) (place, error) {
	if host, _, _ := strings.Cut(text, "/"); strings.Contains(host, "@") {
		return place{}, errLogin
	}
	// The library ignores a tag that stands before a digest, so the name is parsed alone.
	name, pinned, isPinned := strings.Cut(text, "@")
	ref, err := registry.ParseReference(name)
	if err != nil || ref.Reference == "" && !isPinned {
		return place{}, errors.New("oci://host/name:tag or oci://host/name[:tag]@sha256:… expected, with the name in lower case")
	}
	p := place{host: ref.Registry, reference: ref, digest: digest.Digest(pinned)}
	if isPinned {
		if !isSHA256(p.digest) {
			return place{}, errors.New("sha256: and 64 hexadecimal digits in lower case expected after the @")
		}
		p.reference.Reference = pinned
	}
	return p, nil
}

func isSHA256(d digest.Digest) bool { return d.Validate() == nil && d.Algorithm() == digest.SHA256 }

package certs

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

const (
	// Notice is how long before its end a certificate is reported.
	Notice = 30 * 24 * time.Hour
	// Most programs renew a certificate when a half or a third of its life is left, and cert-manager
	// with the settings of its manual at a sixth. So one with a short life is reported only in its last tenth.
	lastShare = 10
	// Nothing renews a certificate of init by itself, unless somebody has asked for so short a life.
	shortestByHand = 3 * 24 * time.Hour
	// A file with more authorities is a public list, in which some have always ended.
	mostOwnAuthorities = 10
)

// initsAuthority matches the names that the command init gives to its authorities.
var initsAuthority = regexp.MustCompile(`^edgecache (members )?[A-Z2-7]{8}$`)

func isOfInit(c *x509.Certificate) bool { return initsAuthority.MatchString(c.Issuer.CommonName) }

// EndsSoon reports whether somebody must renew a certificate.
func EndsSoon(c *x509.Certificate, now time.Time) bool {
	notice, life := Notice, c.NotAfter.Sub(c.NotBefore)
	if !isOfInit(c) || life < shortestByHand {
		notice = min(notice, life/lastShare)
	}
	return c.NotAfter.Sub(now) < notice || now.After(c.NotAfter)
}

// Day formats the begin or the end of a certificate.
func Day(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

var plainName = regexp.MustCompile(`^\w[\w.-]*$`)

// Renewal says how to renew a certificate of a node. The node's name may be "".
func Renewal(c *x509.Certificate, node string) string {
	if !isOfInit(c) {
		return "have its issuer renew it, and replace the file"
	}
	if c.IsCA {
		return "run `edgecache init --renew` where you ran init, and copy the new files to their hosts"
	}
	command := "edgecache init --renew"
	if c.VerifyHostname(c.Subject.CommonName) == nil { // else the node has the name of its folder
		node = c.Subject.CommonName
	}
	if plainName.MatchString(node) {
		command += " " + node
	}
	return "run `" + command + "` where you ran init, and copy the new node.pem to that host"
}

// Replacement says what to do about an authority that a node trusts, and that ends. The node cannot
// know whether the authority has been renewed already.
func Replacement(c *x509.Certificate) string {
	if !isOfInit(c) {
		return "put its successor into the file, take the old one out, and run `edgecache reload`"
	}
	file := "ca.pem"
	if strings.HasPrefix(c.Subject.CommonName, "edgecache members ") {
		file = "members-ca.pem"
	}
	return "copy cluster/operator/" + file + " over it from where you ran init, or if that expires too, run `edgecache init --renew` there"
}

// A File has certificates that a node shows or trusts.
type File struct {
	Setting string // the key of the configuration that names it
	Path    string
	Key     string // the file of the private key; "": the certificates are authorities
	PEM     string // the certificates, if the file has another format
}

// An Ending is a file with a certificate that ends soon, or has ended.
type Ending struct {
	What, Remedy string // they stay the same until the certificate ends
	IsOver       bool
}

func (e Ending) String() string { return e.What + "; " + e.Remedy }

// A Watch finds the certificates that end. Its zero value is ready, and it is safe for concurrent use.
type Watch struct {
	mu   sync.Mutex // held while files are read; protects the field below
	read map[File]content
}

type content struct {
	files digest
	certs []*x509.Certificate
}

// Endings returns an ending for each file that has one. Like a [Reloader], it goes by the last usable content.
func (w *Watch) Endings(files []File, node string, now time.Time) (endings []Ending) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.read
	w.read = map[File]content{}
	for i, f := range files {
		samePath := func(other File) bool { return other.Path == f.Path && other.PEM == f.PEM }
		if slices.ContainsFunc(files[:i], samePath) {
			continue
		}
		w.read[f] = f.reread(before[f])
		var settings []string
		for _, other := range files {
			if samePath(other) {
				settings = append(settings, other.Setting)
			}
		}
		if e, ok := f.ending(w.read[f].certs, strings.Join(settings, ", "), node, now); ok {
			endings = append(endings, e)
		}
	}
	return endings
}

func (f File) reread(before content) content {
	now := content{}
	if now.files, _ = digestOf(f.Path, f.Key); now.files == before.files {
		return before
	}
	text, err := textfile.ReadPEM(f.Path)
	if f.PEM != "" {
		text, err = []byte(f.PEM), nil
	} else if err == nil && f.Key != "" {
		_, err = textfile.ReadKeyPair(f.Path, f.Key)
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			now.certs = append(now.certs, c)
		}
	}
	if err != nil || len(now.certs) == 0 {
		return before
	}
	return now
}

func byEnd(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// ending describes the certificate that ends first.
func (f File) ending(all []*x509.Certificate, settings, node string, now time.Time) (Ending, bool) {
	if f.Key == "" && len(all) > mostOwnAuthorities {
		all = []*x509.Certificate{slices.MaxFunc(all, byEnd)}
	}
	ending := slices.DeleteFunc(slices.Clone(all), func(c *x509.Certificate) bool {
		replaces := func(other *x509.Certificate) bool {
			return other.Subject.String() == c.Subject.String() && byEnd(other, c) > 0
		}
		return !EndsSoon(c, now) || f.Key == "" && slices.ContainsFunc(all, replaces)
	})
	if len(ending) == 0 {
		return Ending{}, false
	}
	c, which, verb := slices.MinFunc(ending, byEnd), "", "expires"
	if f.PEM != "" {
		which = fmt.Sprintf("%.64q in ", c.Subject.CommonName)
	} else if f.Key == "" || c != all[0] {
		which = fmt.Sprintf("of the authority %.64q in ", cmp.Or(c.Subject.CommonName, c.Subject.String()))
	}
	if now.After(c.NotAfter) {
		verb = "expired"
	}
	path, _ := filepath.Abs(f.Path) // the reader may be on another machine
	what := fmt.Sprintf("certificate %s%s (%s) %s on %s", which, cmp.Or(path, f.Path), settings, verb, Day(c.NotAfter))
	e := Ending{What: what, Remedy: Renewal(c, node), IsOver: now.After(c.NotAfter)}
	if f.Key == "" && (c.IsCA || !isOfInit(c)) {
		e.Remedy = Replacement(c)
	}
	return e, true
}

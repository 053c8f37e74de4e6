//go:build linux

package e2e_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// A depot is three members and a leaf in front of an origin with large bodies.
type depot struct {
	*mirrored
	link *relay.Relay // the leaf's
}

// A parcel is a large body under a URL of its own. The origin sends its second half after release.
type parcel struct {
	target   string
	content  []byte
	requests atomic.Int64
	released chan struct{}
	release  func()
}

const parcelBytes = 6 << 20

// TestLargeBodies goes through its steps with one set of processes.
func TestLargeBodies(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	d := &depot{mirrored: startMirrors(t, 3, nil, object{"max_body": "64MiB"})}
	leaf := d.cluster.Add()
	d.link = relay.Uplink(t, testkit.Address(t), leaf, d.cluster.Nodes[0])
	d.startLeaf(leaf)
	// Members share a fetch only if the owner answers in time, so on a busy machine it may take further tries.
	testkit.Eventually(t, "the origin sends a body once for one member after the other", d.sharesAWholeBody)
	testkit.Eventually(t, "the origin sends a body once for members that ask while it arrives", d.sharesAGrowingBody)
	testkit.Eventually(t, "a body crosses the leaf's link once", d.crossesTheLinkOnce)
	testkit.Eventually(t, "a member goes on with a body whose holder is killed", d.outlivesTheHolder)
	d.purgesTheFiles()
	d.servesWithoutTheOrigin()
}

func (d *depot) newParcel() *parcel {
	p := &parcel{target: "/parcels/" + rand.Text(), content: make([]byte, parcelBytes), released: make(chan struct{})}
	rand.Read(p.content)
	p.release = sync.OnceFunc(func() { close(p.released) })
	d.origin.HandleFunc(p.target, func(w http.ResponseWriter, r *http.Request) {
		p.requests.Add(1)
		w.Header().Set("Cache-Control", "max-age=3600")
		w.Header().Set("Content-Type", "application/zip")
		w.Header().Set("Etag", `"1"`)
		http.ServeContent(w, r, "", time.Time{}, heldBack{bytes.NewReader(p.content), p})
	})
	return p
}

type heldBack struct {
	io.ReadSeeker
	of *parcel
}

func (h heldBack) Read(p []byte) (int, error) {
	if at, _ := h.Seek(0, io.SeekCurrent); at >= parcelBytes/2 { // a bytes.Reader always can
		<-h.of.released
	}
	return h.ReadSeeker.Read(p)
}

func (p *parcel) sentOnce() error {
	if n := p.requests.Load(); n != 1 {
		return fmt.Errorf("%d requests", n)
	}
	return nil
}

// begin reads the first quarter of a parcel, and returns the function that reads the rest. A wrong
// byte fails the test at once, and an early end is an error.
func (d *depot) begin(n *mirrorNode, p *parcel) (finish func() error) {
	resp, err := d.open(d.t.Context(), http.MethodGet, n.url(passing, p.target), http.Header{}, "")
	if err != nil {
		return func() error { return err }
	}
	var got bytes.Buffer
	_, err = io.CopyN(&got, resp.Body, parcelBytes/4)
	return func() error {
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return errors.New(resp.Status)
		}
		if err == nil {
			_, err = got.ReadFrom(resp.Body)
		}
		if !bytes.HasPrefix(p.content, got.Bytes()) || err == nil && got.Len() != parcelBytes {
			d.t.Errorf("%d bytes that are not the body of %d, with the error %v", got.Len(), parcelBytes, err)
		}
		return err
	}
}

func (d *depot) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *depot) sharesAWholeBody() error {
	p := d.newParcel()
	p.release()
	for _, n := range d.nodes[:3] {
		d.must(d.begin(n, p)())
	}
	return p.sentOnce()
}

// whileItArrives lets each node begin to serve a parcel before the origin sends its second half.
func (d *depot) whileItArrives(nodes ...*mirrorNode) *parcel {
	p := d.newParcel()
	var finishes []func() error
	for _, n := range nodes {
		finishes = append(finishes, d.begin(n, p))
	}
	p.release()
	for _, finish := range finishes {
		d.must(finish())
	}
	return p
}

func (d *depot) sharesAGrowingBody() error { return d.whileItArrives(d.nodes[:3]...).sentOnce() }

func (d *depot) crossesTheLinkOnce() error {
	leaf, before := d.nodes[3], d.link.Carried()
	p := d.whileItArrives(leaf, leaf, leaf, leaf)
	d.must(d.begin(leaf, p)())
	if carried := d.link.Carried() - before; carried < parcelBytes || carried > parcelBytes*11/10 {
		return fmt.Errorf("the link has carried %d bytes for %d", carried, parcelBytes)
	}
	return p.sentOnce()
}

func (d *depot) outlivesTheHolder() error {
	p, holder, other := d.newParcel(), d.nodes[1], d.nodes[2]
	atHolder, atOther := d.begin(holder, p), d.begin(other, p)
	shared := p.sentOnce()
	holder.Kill()
	p.release()
	if atHolder() == nil {
		d.t.Error("a node that was killed has sent the whole body")
	}
	d.must(atOther())
	holder.node = holder.again()
	d.awaitNodes()
	for _, n := range d.nodes {
		d.must(d.begin(n, p)())
	}
	return shared
}

func (d *depot) files(n *mirrorNode) []string {
	files, _ := filepath.Glob(filepath.Join(n.dataDir(), "bodies", "*")) // the pattern is valid
	return files
}

func (d *depot) purgesTheFiles() {
	for i, n := range d.nodes {
		if len(d.files(n)) == 0 {
			d.t.Errorf("node %d has no files", i+1)
		}
	}
	d.nodes[0].invalidatesAtLast(object{"registry": passing, "prefixes": []string{"parcels/"}, "mode": "hard", "wait": "all"})
	for i, n := range d.nodes {
		testkit.Until(d.t, fmt.Sprintf("node %d has deleted its files", i+1), func() bool { return len(d.files(n)) == 0 })
	}
}

func (d *depot) servesWithoutTheOrigin() {
	parent, member, leaf := d.nodes[0], d.nodes[2], d.nodes[3]
	p := d.whileItArrives(parent, leaf)
	leaf.awaitWritten(1)
	d.origin.down()
	d.link.Set(relay.Dead)
	served := func(when string) {
		for _, n := range []*mirrorNode{member, leaf} {
			testkit.Eventually(d.t, "the body is served "+when, func() error { return d.begin(n, p)() })
		}
	}
	served("without the origin")
	member.awaitWritten(1)
	for _, n := range d.nodes {
		n.Kill()
	}
	member.node, leaf.node = member.again(), leaf.again()
	served("by nodes that have started alone")
}

package nats

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/nats-io/nkeys"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/fetch"
)

// Options configure a Feed. The tagged fields are keys of the feed's
// configuration. The program sets the others.
type Options struct {
	Address registry.Strings `yaml:"address"` // servers, tried in order
	Stream  string           `yaml:"stream"`
	Subject string           `yaml:"subject"` // of the messages to read; * and > stand for the key

	// Bucket is the key-value bucket that remembers how far the stream was read.
	// Group is the key in it. Clusters that read the same stream need groups of
	// their own.
	Bucket string `yaml:"bucket"`
	Group  string `yaml:"group,omitempty"` // "": see DefaultGroup

	// All files are read for each connection, so that what they hold can be
	// renewed.
	Username        string    `yaml:"username,omitempty"`
	Password        string    `yaml:"password,omitempty"`
	PasswordFile    string    `yaml:"password_file,omitempty"`
	Token           string    `yaml:"token,omitempty"`
	TokenFile       string    `yaml:"token_file,omitempty"`
	NKeyFile        string    `yaml:"nkey_file,omitempty"`        // the seed of an nkey
	CredentialsFile string    `yaml:"credentials_file,omitempty"` // a JWT and its seed, as nsc writes them
	TLS             fetch.TLS `yaml:"tls,omitempty"`

	DefaultGroup string       `yaml:"-"` // a label
	Mapper       *feed.Mapper `yaml:"-"`
}

// Defaults returns the default configuration.
func Defaults() Options {
	return Options{Address: registry.Strings{"nats://127.0.0.1:4222"}, Subject: ">", Bucket: "edgecache"}
}

// streamName and bucketName are what NATS accepts.
var (
	streamName = regexp.MustCompile(`^[^\s.*>/\\]+$`)
	bucketName = regexp.MustCompile(`^[a-zA-Z0-9_-]+$`)
)

// Validate returns all mistakes in the tagged fields at once. Each begins with
// its key. It reads the files that the options name.
func (o Options) Validate() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if len(o.servers()) == 0 {
		bad("address: missing; one like nats://127.0.0.1:4222 expected")
	}
	for _, a := range o.servers() {
		if err := checkAddress(a); err != nil {
			bad("address: %w", err)
		}
	}
	if !streamName.MatchString(o.Stream) {
		bad("stream: %q: the name of a stream expected, as `nats stream ls` lists it", o.Stream)
	}
	if err := checkSubject(o.Subject); err != nil {
		bad("subject: %w", err)
	}
	if !bucketName.MatchString(o.Bucket) {
		bad("bucket: %q: a-z, A-Z, 0-9, '_' and '-' expected", o.Bucket)
	}
	if o.Group != "" {
		if err := registry.CheckLabel(o.Group); err != nil {
			bad("group: %w", err)
		}
	}
	_, tlsErr := o.TLS.Load(nil)
	return errors.Join(append(errs, o.checkLogin(), tlsErr)...)
}

// servers returns the addresses as the client reads them: it splits each at commas.
func (o *Options) servers() (list []string) {
	for address := range strings.SplitSeq(strings.Join(o.Address, ","), ",") {
		if address = strings.TrimSpace(address); address != "" {
			list = append(list, address)
		}
	}
	return list
}

// checkAddress never quotes what may be a password.
func checkAddress(text string) error {
	if !strings.Contains(text, "://") {
		text = "nats://" + text // as all NATS clients do
	}
	u, err := url.Parse(text)
	switch {
	case err != nil:
		return errors.New("not a URL; one like nats://127.0.0.1:4222 expected")
	case !slices.Contains([]string{"nats", "tls", "ws", "wss"}, u.Scheme):
		return fmt.Errorf("%q: scheme nats://, tls://, ws:// or wss:// expected", textfile.WithoutLogin(text))
	case u.Hostname() == "":
		return fmt.Errorf("%q has no host", textfile.WithoutLogin(text))
	}
	return nil
}

// checkLogin returns the mistakes in the ways to log in.
func (o *Options) checkLogin() error {
	var errs []error
	var ways []string
	for _, way := range []struct {
		key   string
		given bool
	}{
		{"username", o.Username != ""}, {"token", o.token().Given()},
		{"nkey_file", o.NKeyFile != ""}, {"credentials_file", o.CredentialsFile != ""},
	} {
		if way.given {
			ways = append(ways, way.key)
		}
	}
	if len(ways) > 1 {
		errs = append(errs, fmt.Errorf("%s: given beside %s; one way to log in expected", ways[1], ways[0]))
	}
	if o.Username == "" && o.password().Given() {
		errs = append(errs, errors.New("username: missing beside a password"))
	}
	return errors.Join(append(errs, o.password().Check(), o.token().Check(), checkSeed("nkey_file", o.NKeyFile), checkSeed("credentials_file", o.CredentialsFile))...)
}

func (o *Options) password() outbound.Secret {
	return outbound.Password("password", o.Password, o.PasswordFile)
}

// token is a password without a user: NATS allows any character in it.
func (o *Options) token() outbound.Secret { return outbound.Password("token", o.Token, o.TokenFile) }

// checkSeed returns an error if a file does not have the seed of a user.
func checkSeed(key, file string) error {
	if file == "" {
		return nil
	}
	_, err := readSeed(key, file)
	return err
}

func readSeed(key, file string) (nkeys.KeyPair, error) {
	text, err := textfile.ReadSecretBytes(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	pair, err := nkeys.ParseDecoratedUserNKey(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %s has no seed of a user, which begins with SU", key, file)
	}
	return pair, nil
}

// group returns the key under which the place is remembered.
func (o *Options) group() string {
	return strings.ReplaceAll(cmp.Or(o.Group, o.DefaultGroup), ".", "_") // a dot has a meaning in keys, and no label has a _
}

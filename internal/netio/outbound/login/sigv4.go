package login

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// SigV4 configures AWS Signature Version 4. The node looks for credentials only where
// these options say, and knows no address of AWS by itself.
type SigV4 struct {
	Region      string `yaml:"region,omitempty" json:",omitempty"`
	Service     string `yaml:"service,omitempty" json:",omitempty"`     // its signing name, such as servicediscovery
	Credentials string `yaml:"credentials,omitempty" json:",omitempty"` // their source; "": files

	AccessKeyIDFile     string `yaml:"access_key_id_file,omitempty" json:",omitempty"`
	SecretAccessKeyFile string `yaml:"secret_access_key_file,omitempty" json:",omitempty"`
	SessionTokenFile    string `yaml:"session_token_file,omitempty" json:",omitempty"`
	SharedFile          string `yaml:"shared_file,omitempty" json:",omitempty"` // "": as the environment says, or ~/.aws/credentials
	Profile             string `yaml:"profile,omitempty" json:",omitempty"`     // "": as the environment says, or default
	Endpoint            string `yaml:"endpoint,omitempty" json:",omitempty"`    // STS, or the base of a container's relative URI
}

// These are the sources of credentials.
const (
	fromFiles       = "files"
	fromEnvironment = "environment"
	fromSharedFile  = "shared_file"
	fromWebIdentity = "web_identity"
	fromContainer   = "container"
)

func (o SigV4) source() string { return cmp.Or(o.Credentials, fromFiles) }

var scopePart = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]*$`)

func (o SigV4) mistakes() (errs []error) {
	if !scopePart.MatchString(o.Region) {
		errs = append(errs, fmt.Errorf("region: %q: one such as eu-west-1 expected", o.Region))
	}
	if !scopePart.MatchString(o.Service) {
		errs = append(errs, fmt.Errorf("service: %q: a signing name such as servicediscovery expected", o.Service))
	}
	for _, key := range []struct{ name, value, source, other string }{
		{"access_key_id_file", o.AccessKeyIDFile, fromFiles, ""}, {"secret_access_key_file", o.SecretAccessKeyFile, fromFiles, ""},
		{"session_token_file", o.SessionTokenFile, fromFiles, ""}, {"shared_file", o.SharedFile, fromSharedFile, ""},
		{"profile", o.Profile, fromSharedFile, ""}, {"endpoint", o.Endpoint, fromWebIdentity, fromContainer},
	} {
		if key.value != "" && o.source() != key.source && o.source() != key.other {
			errs = append(errs, fmt.Errorf("%s: not with credentials: %s; it is for credentials: %s", key.name, o.source(), key.source))
		}
	}
	var err error
	switch o.source() {
	case fromFiles, fromEnvironment, fromSharedFile:
		_, err = o.read()
	case fromWebIdentity:
		_, _, err = o.role()
	case fromContainer:
		_, err = o.containerURL()
	default:
		err = fmt.Errorf("credentials: %q: %s, %s, %s, %s or %s expected", o.Credentials, fromFiles, fromEnvironment, fromSharedFile, fromWebIdentity, fromContainer)
	}
	return append(errs, err)
}

// Principal returns who the node is to AWS, as far as it knows without a request: the ID
// of its access key, or its role. Equal options may stand for different ones on two nodes.
func (o SigV4) Principal() string {
	switch {
	case !given(o) || o.source() == fromContainer:
	case o.source() == fromWebIdentity:
		role, _, _ := o.role()
		return role
	default:
		if c, err := o.read(); err == nil { // a request reports the error
			return c.id
		}
	}
	return ""
}

// reread is how long keys from files are used before the files are read again.
const reread = 10 * time.Second

func (o SigV4) obtain(ctx context.Context, client *http.Client) (*credential, error) {
	switch o.source() {
	case fromWebIdentity:
		return o.assumeRole(ctx, client)
	case fromContainer:
		return o.askContainer(ctx, client)
	}
	c, err := o.read()
	if err == nil {
		c.renew = time.Now().Add(reread)
	}
	return c, err
}

func (o SigV4) authorize(r *http.Request, c *credential) error {
	hash := sha256.New()
	if r.GetBody != nil {
		body, err := r.GetBody()
		if err == nil {
			_, err = io.Copy(hash, body)
			err = errors.Join(err, body.Close())
		}
		if err != nil {
			return err
		}
	}
	payload, s3 := hex.EncodeToString(hash.Sum(nil)), o.Service == "s3"
	if r.Header.Del("X-Amz-Security-Token"); s3 {
		r.Header.Set("X-Amz-Content-Sha256", payload)
	}
	// A signer caches keys by their ID, and would miss a corrected secret.
	signer := v4.NewSigner(func(s *v4.SignerOptions) { s.DisableURIPathEscaping = s3 })
	keys := aws.Credentials{AccessKeyID: c.id, SecretAccessKey: c.secret, SessionToken: c.token}
	return signer.SignHTTP(r.Context(), keys, r, payload, o.Service, o.Region, time.Now())
}

// badCredentials matches the types of errors that AWS has for them, with status 400 or 403.
var badCredentials = regexp.MustCompile(`ExpiredToken|UnrecognizedClient|InvalidClientTokenId|InvalidSignature|SignatureDoesNotMatch`)

func (SigV4) refuses(answer *http.Response) bool {
	if kind := answer.Header.Get("X-Amzn-Errortype"); kind != "" {
		return badCredentials.MatchString(kind)
	}
	return answer.StatusCode == http.StatusUnauthorized || answer.StatusCode == http.StatusForbidden
}

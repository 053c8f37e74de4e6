package login

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/smithy-go/encoding/httpbinding"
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
	Endpoint            string `yaml:"endpoint,omitempty" json:",omitempty"`    // STS, the instance metadata service, or the base of a container's relative URI

	AssumeRole Role `yaml:"assume_role,omitempty" json:",omitzero"` // zero: the source's keys sign the requests
}

// A Role is a role that the node assumes with the keys of its source.
type Role struct {
	ARN        string `yaml:"arn,omitempty" json:",omitempty"`
	ExternalID string `yaml:"external_id,omitempty" json:",omitempty"`
	Endpoint   string `yaml:"endpoint,omitempty" json:",omitempty"` // of STS
}

// These are the sources of credentials.
const (
	fromFiles       = "files"
	fromEnvironment = "environment"
	fromSharedFile  = "shared_file"
	fromWebIdentity = "web_identity"
	fromContainer   = "container"
	fromInstance    = "instance"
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
	for _, key := range []struct{ name, value, source string }{
		{"access_key_id_file", o.AccessKeyIDFile, fromFiles}, {"secret_access_key_file", o.SecretAccessKeyFile, fromFiles},
		{"session_token_file", o.SessionTokenFile, fromFiles}, {"shared_file", o.SharedFile, fromSharedFile}, {"profile", o.Profile, fromSharedFile},
	} {
		if key.value != "" && o.source() != key.source {
			errs = append(errs, fmt.Errorf("%s: not with credentials: %s; it is for credentials: %s", key.name, o.source(), key.source))
		}
	}
	if o.Endpoint != "" && o.isLocal() {
		errs = append(errs, fmt.Errorf("endpoint: not with credentials: %s; it is for %s, %s and %s", o.source(), fromInstance, fromWebIdentity, fromContainer))
	}
	var err error
	switch o.source() {
	case fromFiles, fromEnvironment, fromSharedFile:
		_, err = o.read()
	case fromWebIdentity:
		_, _, err = o.webIdentity()
	case fromInstance:
		err = checkURL("endpoint", o.Endpoint, "http://169.254.169.254 on EC2")
	case fromContainer:
		_, err = o.containerURL()
	default:
		err = fmt.Errorf("credentials: %q: %s, %s, %s, %s, %s or %s expected", o.Credentials, fromFiles, fromEnvironment, fromSharedFile, fromInstance, fromWebIdentity, fromContainer)
	}
	if given(o.AssumeRole) {
		errs = append(errs, checkURL("assume_role.endpoint", o.AssumeRole.Endpoint, exampleSTS))
		if o.AssumeRole.ARN == "" {
			errs = append(errs, errors.New("assume_role.arn: missing; one such as arn:aws:iam::123456789012:role/reader expected"))
		}
	}
	return append(errs, err)
}

// isLocal reports whether the source has its keys without a request.
func (o SigV4) isLocal() bool {
	return slices.Contains([]string{fromFiles, fromEnvironment, fromSharedFile}, o.source())
}

// Principal returns who the node is to AWS, as far as it knows without a request: the ID
// of its access key, or its role. Equal options may stand for different ones on two nodes.
func (o SigV4) Principal() string {
	switch {
	case given(o.AssumeRole):
		return o.AssumeRole.ARN
	case o.source() == fromWebIdentity:
		role, _, _ := o.webIdentity()
		return role
	case given(o) && o.isLocal():
		if c, err := o.read(); err == nil { // a request reports the error
			return c.id
		}
	}
	return ""
}

// reread is how long keys from files are used before the files are read again.
const reread = 10 * time.Second

func (o SigV4) obtain(ctx context.Context, via clients) (c *credential, err error) {
	switch o.source() {
	case fromWebIdentity:
		c, err = o.askWithWebIdentity(ctx, via.remote)
	case fromContainer:
		c, err = o.askContainer(ctx, via.local)
	case fromInstance:
		c, err = o.askInstance(ctx, via.local)
	default:
		if c, err = o.read(); err == nil {
			c.renew = time.Now().Add(reread)
		}
	}
	if err != nil || !given(o.AssumeRole) {
		return c, err
	}
	return o.assumeRole(ctx, via.remote, c)
}

func (o SigV4) authorize(r *http.Request, c *credential) error {
	payload, err := o.payloadHash(r)
	if err != nil {
		return err
	}
	s3 := o.isS3()
	if s3 { // it signs the key, encoded once in its own way, whatever the request has
		r.URL.RawPath = httpbinding.EscapePath(r.URL.Path, false)
	}
	if s3 || o.Service == "aoss" || payload == unsignedPayload {
		r.Header.Set("X-Amz-Content-Sha256", payload)
	}
	r.Header.Del("X-Amz-Security-Token")
	// A signer caches keys by their ID, and would miss a corrected secret.
	signer := v4.NewSigner(func(s *v4.SignerOptions) { s.DisableURIPathEscaping = s3 })
	return signer.SignHTTP(r.Context(), c.keys(), r, payload, o.Service, o.Region, time.Now())
}

func (c *credential) keys() aws.Credentials {
	return aws.Credentials{AccessKeyID: c.id, SecretAccessKey: c.secret, SessionToken: c.token}
}

func (o SigV4) isS3() bool {
	return slices.Contains([]string{"s3", "s3-object-lambda", "s3-outposts"}, o.Service)
}

const unsignedPayload = "UNSIGNED-PAYLOAD"

func (o SigV4) payloadHash(r *http.Request) (string, error) {
	if o.Service == "vpc-lattice-svcs" { // it refuses signed payloads
		return unsignedPayload, nil
	}
	if streams(r) && o.isS3() {
		return unsignedPayload, nil
	}
	if streams(r) {
		return "", errors.New("the body is too long to be signed")
	}
	hash := sha256.New()
	if r.GetBody != nil {
		body, err := r.GetBody()
		if err == nil {
			_, err = io.Copy(hash, body)
			err = errors.Join(err, body.Close())
		}
		if err != nil {
			return "", err
		}
	}
	return hex.EncodeToString(hash.Sum(nil)), nil
}

// badCredentials matches the types of errors that AWS has for them, with status 400 or 403.
var badCredentials = regexp.MustCompile(`ExpiredToken|InvalidToken|TokenRefreshRequired|UnrecognizedClient|InvalidClientTokenId|InvalidSignature|SignatureDoesNotMatch`)

// errorStart is how many bytes of a body may precede the end of an error's type.
const errorStart = 1 << 10

func (SigV4) refuses(answer *http.Response) bool {
	if kind := answer.Header.Get("X-Amzn-Errortype"); kind != "" {
		return badCredentials.MatchString(kind)
	}
	if answer.StatusCode != http.StatusBadRequest {
		return answer.StatusCode == http.StatusUnauthorized || answer.StatusCode == http.StatusForbidden
	}
	// S3 and others have the type only in the body, which the caller must still get whole.
	body := bufio.NewReader(answer.Body)
	start, _ := body.Peek(errorStart) // a masked body repeats its error
	answer.Body = struct {
		io.Reader
		io.Closer
	}{body, answer.Body}
	return badCredentials.Match(start)
}

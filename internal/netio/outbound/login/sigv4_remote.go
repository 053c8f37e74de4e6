package login

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// The SDK's providers get temporary keys. Each is built here with its address, and not by
// the SDK's default chain, which would try sources that the operator has not named. None
// retries, because the keeper does.

const (
	maxAnswer  = 1 << 20 // bytes
	exampleSTS = "https://sts.REGION.amazonaws.com"
)

// A keyServer is the SDK's HTTP client for one login at one server.
type keyServer struct {
	target string
	client *http.Client
	status int   // of the last answer; 0: there is none
	err    error // of the last request
}

// Do refuses each request for another server, whatever address the SDK may fall back on.
func (k *keyServer) Do(r *http.Request) (answer *http.Response, err error) {
	if own, _ := url.Parse(k.target); allowlist.Of(r.URL) != allowlist.Of(own) { // checkURL has read it
		k.err = fmt.Errorf("a request for %s was not sent", allowlist.Of(r.URL))
	} else if answer, k.err = k.client.Do(r); k.err == nil {
		k.status, answer.Body = answer.StatusCode, http.MaxBytesReader(nil, answer.Body, maxAnswer)
	}
	return answer, k.err
}

var errUnreadable = errors.New("its answer has no credentials that can be read")

// retrieve returns the keys of a provider. It quotes no error of decoding them, which might
// repeat a part of them. sent are the secrets of the request.
func (k *keyServer) retrieve(ctx context.Context, from aws.CredentialsProvider, sent ...string) (c *credential, err error) {
	defer func() {
		if recover() != nil { // the provider for containers panics at the answer null
			c, err = nil, failedAt(k.target, errUnreadable)
		}
	}()
	keys, err := from.Retrieve(ctx)
	switch {
	case err == nil && keys.HasKeys():
		return &credential{id: keys.AccessKeyID, secret: keys.SecretAccessKey, token: keys.SessionToken, expires: keys.Expires}, nil
	case k.err != nil || k.status == 0:
		err = cmp.Or(k.err, err)
	case k.status == http.StatusOK:
		err = errUnreadable
	default:
		var code, message string
		if said, ok := errors.AsType[smithy.APIError](err); ok && said.ErrorCode() != "" {
			code, message = said.ErrorCode(), said.ErrorMessage()
		}
		err = refused(k.status, code, message, sent...)
	}
	return nil, failedAt(k.target, err)
}

func (k *keyServer) sts(region string, keys aws.CredentialsProvider) *sts.Client {
	return sts.New(sts.Options{Region: region, BaseEndpoint: &k.target, Credentials: keys, HTTPClient: k, Retryer: aws.NopRetryer{}})
}

func sessionName() string { return cmp.Or(os.Getenv("AWS_ROLE_SESSION_NAME"), "edgecache") }

// assumeRole exchanges the keys of the source for those of the role.
func (o SigV4) assumeRole(ctx context.Context, client *http.Client, source *credential) (*credential, error) {
	k := &keyServer{target: o.AssumeRole.Endpoint, client: client}
	service := k.sts(o.Region, credentials.StaticCredentialsProvider{Value: source.keys()})
	return k.retrieve(ctx, stscreds.NewAssumeRoleProvider(service, o.AssumeRole.ARN, func(p *stscreds.AssumeRoleOptions) {
		if p.RoleSessionName = sessionName(); o.AssumeRole.ExternalID != "" {
			p.ExternalID = &o.AssumeRole.ExternalID
		}
	}), source.id, source.token)
}

// webIdentity returns the role to assume and the file of the token, as EKS names them.
func (o SigV4) webIdentity() (role, tokenFile string, err error) {
	role, tokenFile = os.Getenv("AWS_ROLE_ARN"), os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE")
	if role == "" || tokenFile == "" {
		err = errors.New("credentials: the environment lacks AWS_ROLE_ARN or AWS_WEB_IDENTITY_TOKEN_FILE")
	}
	return role, tokenFile, errors.Join(err, checkURL("endpoint", o.Endpoint, exampleSTS))
}

type identityToken string

func (t identityToken) GetIdentityToken() ([]byte, error) { return []byte(t), nil }

func (o SigV4) askWithWebIdentity(ctx context.Context, client *http.Client) (*credential, error) {
	role, file, err := o.webIdentity()
	if err != nil {
		return nil, err
	}
	token, err := readFile("AWS_WEB_IDENTITY_TOKEN_FILE", file)
	if err != nil {
		return nil, err
	}
	k := &keyServer{target: o.Endpoint, client: client}
	return k.retrieve(ctx, stscreds.NewWebIdentityRoleProvider(k.sts(o.Region, nil), role, identityToken(token),
		func(p *stscreds.WebIdentityRoleOptions) { p.RoleSessionName = sessionName() }), token)
}

// containerURL returns where the agent of ECS or of EKS Pod Identity has the keys.
func (o SigV4) containerURL() (string, error) {
	if path := os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"); path != "" {
		target := strings.TrimSuffix(o.Endpoint, "/") + "/" + strings.TrimPrefix(path, "/")
		return target, checkURL("endpoint", target, "http://169.254.170.2 on ECS")
	}
	target := os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI")
	if target == "" {
		return "", errors.New("credentials: the environment has neither AWS_CONTAINER_CREDENTIALS_RELATIVE_URI nor AWS_CONTAINER_CREDENTIALS_FULL_URI")
	}
	return target, checkURL("credentials: AWS_CONTAINER_CREDENTIALS_FULL_URI", target, "http://127.0.0.1:2703/credentials")
}

func (o SigV4) askContainer(ctx context.Context, client *http.Client) (*credential, error) {
	target, err := o.containerURL()
	if err != nil {
		return nil, err
	}
	const variable = "AWS_CONTAINER_AUTHORIZATION_TOKEN"
	token, err := outbound.Token(variable, os.Getenv(variable), "").Get()
	if file := os.Getenv(variable + "_FILE"); file != "" {
		token, err = readFile(variable+"_FILE", file)
	}
	if err != nil {
		return nil, err
	}
	k := &keyServer{target: target, client: client}
	return k.retrieve(ctx, endpointcreds.New(target, func(p *endpointcreds.Options) {
		p.AuthorizationToken, p.HTTPClient, p.Retryer = token, k, aws.NopRetryer{}
	}), token)
}

func (o SigV4) askInstance(ctx context.Context, client *http.Client) (*credential, error) {
	k := &keyServer{target: o.Endpoint, client: client}
	metadata := imds.New(imds.Options{
		Endpoint: o.Endpoint, HTTPClient: k, Retryer: aws.NopRetryer{}, DisableDefaultTimeout: true,
		EnableFallback: aws.FalseTernary, // IMDSv1 has no session token
	})
	return k.retrieve(ctx, ec2rolecreds.New(func(p *ec2rolecreds.Options) { p.Client = metadata }))
}

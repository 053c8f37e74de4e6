package login

import (
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// The two requests for temporary keys are written here, because the SDK's clients for
// them bring more modules, and their own addresses, retries and transports.

const maxAnswer = 1 << 20 // bytes

// role returns the role to assume and the file of the token, as EKS names them.
func (o SigV4) role() (role, tokenFile string, err error) {
	role, tokenFile = os.Getenv("AWS_ROLE_ARN"), os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE")
	if role == "" || tokenFile == "" {
		err = errors.New("credentials: the environment lacks AWS_ROLE_ARN or AWS_WEB_IDENTITY_TOKEN_FILE")
	}
	return role, tokenFile, errors.Join(err, checkURL("endpoint", o.Endpoint, "https://sts.REGION.amazonaws.com"))
}

// issued are temporary keys, as STS has them in XML and a container's agent in JSON.
type issued struct {
	ID         string `xml:"AccessKeyId" json:"AccessKeyId"`
	Secret     string `xml:"SecretAccessKey" json:"SecretAccessKey"`
	Token      string `xml:"SessionToken" json:"Token"`
	Expiration time.Time
}

// credential returns the keys. It does not quote the error of decoding them, which
// might repeat a part of them.
func (i issued) credential(target string, decoding error) (*credential, error) {
	if decoding != nil || i.ID == "" || i.Secret == "" {
		return nil, failedAt(target, errors.New("its answer has no credentials that can be read"))
	}
	return &credential{id: i.ID, secret: i.Secret, token: i.Token, expires: i.Expiration}, nil
}

// assumeRole exchanges the token of a web identity for keys.
func (o SigV4) assumeRole(ctx context.Context, client *http.Client) (*credential, error) {
	role, file, err := o.role()
	if err != nil {
		return nil, err
	}
	token, err := readFile("AWS_WEB_IDENTITY_TOKEN_FILE", file)
	if err != nil {
		return nil, err
	}
	form := url.Values{
		"Action": {"AssumeRoleWithWebIdentity"}, "Version": {"2011-06-15"}, "RoleArn": {role}, "WebIdentityToken": {token},
		"RoleSessionName": {cmp.Or(os.Getenv("AWS_ROLE_SESSION_NAME"), "edgecache")},
	}
	status, body, err := ask(ctx, client, http.MethodPost, o.Endpoint, http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, form.Encode())
	if err != nil {
		return nil, failedAt(o.Endpoint, err)
	}
	var answer struct {
		Keys  issued `xml:"AssumeRoleWithWebIdentityResult>Credentials"`
		Error struct{ Code, Message string }
	}
	if err = xml.Unmarshal(body, &answer); status != http.StatusOK {
		return nil, failedAt(o.Endpoint, refused(status, answer.Error.Code, answer.Error.Message, token))
	}
	return answer.Keys.credential(o.Endpoint, err)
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
	header := http.Header{}
	if token != "" {
		header.Set("Authorization", token)
	}
	status, body, err := ask(ctx, client, http.MethodGet, target, header, "")
	if err != nil {
		return nil, failedAt(target, err)
	}
	var answer struct {
		issued
		Code, Message string
	}
	if err = json.Unmarshal(body, &answer); status != http.StatusOK {
		return nil, failedAt(target, refused(status, answer.Code, answer.Message, token))
	}
	return answer.credential(target, err)
}

func ask(ctx context.Context, client *http.Client, method, target string, header http.Header, body string) (status int, text []byte, err error) {
	r, err := http.NewRequestWithContext(ctx, method, target, strings.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	r.Header = header
	answer, err := client.Do(r)
	if err != nil {
		return 0, nil, err
	}
	defer answer.Body.Close()
	text, err = io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
	return answer.StatusCode, text, err
}

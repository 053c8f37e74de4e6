package upstream

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	authentication "github.com/edgecache/edgecache/internal/netio/outbound/login"
	"github.com/edgecache/edgecache/mirror"
)

// Object stores refuse a wrong login with 400 or 403, as they do a missing object. Only the error's code tells
// the two apart, and a refusal of the login says nothing about the object.

var (
	// clockCodes and loginCodes are those of AWS and of the stores that imitate S3, of Azure, and of RFC 6750.
	clockCodes = []string{"RequestTimeTooSkewed", "RequestExpired"}
	loginCodes = strings.Fields("InvalidAccessKeyId SignatureDoesNotMatch ExpiredToken InvalidToken TokenRefreshRequired InvalidSecurity " +
		"AuthorizationHeaderMalformed UnrecognizedClient InvalidClientTokenId InvalidSignature IncompleteSignature " +
		"AuthenticationFailed InvalidAuthenticationInfo invalid_token")

	codeInChallenge = regexp.MustCompile(`\berror\s*=\s*"?(\w+)`)
	codeInBody      = regexp.MustCompile(`(?:<Code>|"__type"\s*:\s*"(?:[\w.]*#)?)(\w+)`)
)

// codeWithin is how many bytes of a body may precede the end of an error's code.
const codeWithin = 1 << 10

// loginErrorOf returns the code by which a response blames the node's own login or clock, or "".
func (s *Source) loginErrorOf(origin *servers, req *request, resp response, target string) string {
	mayRefuse := resp.StatusCode >= http.StatusBadRequest && resp.StatusCode < http.StatusInternalServerError
	if !mayRefuse || !s.sentOnlyOwnLogin(req, resp, target) {
		return ""
	}
	code := errorCodeOf(resp.Reply)
	mayBeLogin := resp.StatusCode == http.StatusBadRequest || resp.StatusCode == http.StatusForbidden
	if code == "" && mayBeLogin && req.method == http.MethodHead && s.signs() {
		code = s.askForCode(origin, req)
	}
	code = strings.TrimSuffix(code, "Exception")
	if slices.Contains(loginCodes, code) || slices.Contains(clockCodes, code) {
		return code
	}
	return ""
}

// sentOnlyOwnLogin reports whether the origin has got the node's login, and no token of a realm or a client, which a code may blame as well.
func (s *Source) sentOnlyOwnLogin(req *request, resp response, target string) bool {
	if !s.ownCredential || resp.to.url.Host != s.base.Host || mirror.HasSecret(target) {
		return false
	}
	return resp.to.fields.Get("Authorization") == req.fields.Get("Authorization") && s.onlyOwnCredential(req.fields)
}

func (s *Source) signs() bool {
	section, _ := s.options.Auth.(authentication.Options)
	return section.SigV4.Service != ""
}

// askForCode returns the code of a GET for the first byte, because S3 names it only in a body, which a HEAD does not get.
func (s *Source) askForCode(origin *servers, head *request) string {
	get := *head
	get.method = http.MethodGet
	get.fields = slices.Clone(head.fields)
	get.fields.Put("Range", "bytes=0-0")
	resp, err := origin.send(&get)
	if err != nil {
		return ""
	}
	defer resp.discard()
	if resp.StatusCode < http.StatusBadRequest {
		return ""
	}
	return errorCodeOf(resp.Reply)
}

// errorCodeOf returns the code of an error, or "". The reply keeps its body.
func errorCodeOf(reply *outbound.Reply) string {
	resp := reply.Response()
	for _, name := range []string{"X-Amzn-Errortype", "X-Minio-Error-Code", "X-Ms-Error-Code"} {
		if code, _, _ := strings.Cut(resp.Header.Get(name), ":"); code != "" {
			return code
		}
	}
	if found := codeInChallenge.FindStringSubmatch(resp.Header.Get("Www-Authenticate")); found != nil {
		return found[1]
	}
	if mediaType := mirror.MediaType(resp.Header); !strings.HasSuffix(mediaType, "/xml") && !strings.Contains(mediaType, "json") {
		return ""
	}
	resp.Body = &body{from: resp.Body, ended: func() {}}
	start, _ := peekStart(resp, codeWithin)
	if found := codeInBody.FindSubmatch(start); found != nil {
		return string(found[1])
	}
	return ""
}

// lacksOnlyScope reports whether a 401 concerns its URL, and not the login. A container registry says the same
// whenever it wants another token, and its realm may then refuse the login itself.
func lacksOnlyScope(req *request, resp response) bool {
	return resp.StatusCode == http.StatusUnauthorized && mirror.LacksScope(resp.Response().Header) && !repositoryPath.MatchString(req.url.Path)
}

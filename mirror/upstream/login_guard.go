package upstream

import (
	"fmt"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/mirror"
)

// A container registry may have its realm on its own host, where clients of the mirror can reach it.
// The node never lends its login to that path.

var (
	realmInChallenge = regexp.MustCompile(`(?i)\brealm="(https?://[^"]+)"`)
	registryScope    = regexp.MustCompile(`\b(repository|registry)(\(\w*\))?:.+:`)
	// likeRealm matches the paths that registries give their realms.
	likeRealm = regexp.MustCompile(`token|auth|jwt|login`)
)

// mayReachRealm reports whether a client's request may be one for a token of a container registry.
// Before the first pull nobody knows the realm, so the origin is asked if the request looks like one.
func (l login) mayReachRealm(req *request) (bool, error) {
	asked := req.url.Path
	if part := repositoryPath.FindStringSubmatch(asked); part != nil { // a repository may have any name
		asked = part[1]
	}
	switch asked = plainPath(asked); {
	case asksForToken(req):
		return true, nil
	case l.options.ContainerRegistry: // no other path needs the login
		return strings.TrimSuffix(asked, "/_catalog") != plainPath(l.base.Path+"/v2"), nil
	case l.tokens.realm.Load() == nil && (likeRealm.MatchString(asked) || req.url.Query().Has("service")):
		if err := l.learnRealm(req); err != nil {
			return false, err
		}
	}
	realm := l.tokens.realm.Load()
	return realm != nil && *realm != "" && strings.HasPrefix(asked, *realm), nil // servers take a suffix such as .json
}

// asksForToken reports whether a request has the form of one to a realm, and names rights.
func asksForToken(req *request) bool {
	query := req.url.Query()
	return query.Has("offline_token") || slices.ContainsFunc(query["scope"], registryScope.MatchString)
}

// learnRealm asks the root of a registry's API for its challenge. Any other origin has none.
func (l login) learnRealm(req *request) error {
	root := l.base.Path + "/v2/"
	if before, _, found := strings.Cut(req.url.Path, "/v2/"); found && len(before) < len(l.base.Path) { // address has a path below the root
		root = before + "/v2/"
	}
	challenge, err := l.challengeAt(req, root)
	if err == nil {
		l.tokens.realm.CompareAndSwap(nil, new(realmPath(challenge)))
	}
	return err
}

// challengeAt returns the [bearerChallenge] that the root of a registry's API gives to a request without its login.
func (l login) challengeAt(req *request, root string) (string, error) {
	resp, err := l.askOrigin(req.ctx, req.withAuthorization(""), url.URL{Path: root})
	if err != nil {
		return "", err
	}
	if resp.discard(); mirror.IsFailure(resp.StatusCode) {
		return "", fmt.Errorf("status %d for %s, which would tell whether the origin is a container registry", resp.StatusCode, root)
	}
	return bearerChallenge(resp), nil
}

// realmPath returns the [plainPath] of the realm in a container registry's challenge, or "". The host does
// not count, because a registry may know itself by another name than the mirror does.
func realmPath(challenge string) string {
	found := realmInChallenge.FindStringSubmatch(challenge)
	if found == nil || !strings.Contains(challenge, "service=") && !registryScope.MatchString(challenge) { // other APIs call their own URL a realm
		return ""
	}
	u, err := url.Parse(found[1])
	if err != nil {
		return ""
	}
	return strings.TrimSuffix(plainPath(u.Path), "/")
}

var pathParameter = regexp.MustCompile(`;[^/]*`)

// plainPath returns one spelling for the decoded paths that some server takes for the same.
func plainPath(decoded string) string {
	return strings.ToLower(path.Clean("/" + pathParameter.ReplaceAllString(strings.ReplaceAll(decoded, `\`, "/"), "")))
}

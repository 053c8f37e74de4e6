package nacostest

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// answerHTTP answers the HTTP API of the server's version.
func (s *Server) answerHTTP(w http.ResponseWriter, r *http.Request) {
	s.hearHTTP(r)
	path, below := strings.CutPrefix(r.URL.Path, "/nacos")
	status, answer := http.StatusNotFound, any("not found")
	if below {
		status, answer = s.route(path, r)
	}
	body, err := json.Marshal(answer)
	if err != nil {
		panic(err) // only texts and numbers
	}
	if status == http.StatusOK {
		var ok bool
		if body, ok = s.wrong(body, r.Context().Done()); !ok {
			return
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(body) // the client may be gone
}

// login answers like Nacos: a request with a token returns that token, whatever
// the password is.
func (s *Server) login(r *http.Request) (int, any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w := s.options.Writer; w != "" && r.PostFormValue("username") == w && r.PostFormValue("password") == s.options.Password {
		return http.StatusOK, map[string]any{"accessToken": WriterToken, "tokenTtl": 18000}
	}
	if g := s.options.Guest; g != "" && r.PostFormValue("username") == g && r.PostFormValue("password") == s.options.Password {
		return http.StatusOK, map[string]any{"accessToken": guestToken, "tokenTtl": 18000}
	}
	if !s.knowsLocked(r) {
		if r.PostFormValue("username") != s.options.User {
			return http.StatusForbidden, "Access Denied"
		}
		if r.PostFormValue("password") != s.options.Password {
			return http.StatusInternalServerError, "No message available"
		}
		s.logins++
		s.token = "token-" + strconv.Itoa(s.logins)
	}
	return http.StatusOK, map[string]any{"accessToken": s.token, "tokenTtl": 18000}
}

const guestToken = "token-of-the-guest"

// mayReadLocked reports whether a token may read a service, or a list if service is "".
func (s *Server) mayReadLocked(token, service string) bool {
	switch {
	case s.options.User == "":
		return true
	case s.options.Guest != "" && token == guestToken:
		return service != s.options.Closed
	}
	return s.token != "" && token == s.token
}

func (s *Server) knowsLocked(r *http.Request) bool {
	return s.token != "" && r.Header.Get("Authorization") == "Bearer "+s.token
}

func (s *Server) route(path string, r *http.Request) (int, any) {
	s.mu.Lock()
	major := s.options.Major
	s.mu.Unlock()
	if path == "/v3/auth/user/login" && major == 3 || path == "/v1/auth/login" && major < 3 {
		return s.login(r)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	status, answer := s.readLocked(path, r.URL.Query())
	writes := r.Method != http.MethodGet && (path == "/v2/ns/instance" || path == "/v3/admin/ai/mcp")
	if writes && s.options.User == "" { // accepted, and without effect
		status, answer = http.StatusOK, map[string]any{"code": 0}
	}
	token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	if status == http.StatusOK && !s.mayReadLocked(token, r.URL.Query().Get("serviceName")) {
		return http.StatusForbidden, "Code: 401, Message: token invalid!."
	}
	return status, answer
}

func (s *Server) readLocked(path string, q url.Values) (int, any) {
	number, _ := strconv.Atoi(q.Get("pageNo")) // 0 is the first page, too
	size, _ := strconv.Atoi(q.Get("pageSize"))
	group := q.Get("groupName")
	info := s.infoLocked(Service{group, q.Get("serviceName")})
	all := s.namesLocked(group)
	names, items := []string{}, []map[string]any{}
	for _, name := range page(all, number, size) {
		names = append(names, name.Name)
		items = append(items, map[string]any{"name": name.Name, "groupName": name.Group})
	}
	inData := func(data any) (int, any) {
		return http.StatusOK, map[string]any{"code": 0, "message": "success", "data": data}
	}
	switch strconv.Itoa(s.options.Major) + path {
	case "3/v3/client/ns/instance/list":
		return inData(info["hosts"])
	case "3/v3/admin/ns/service/list":
		return inData(map[string]any{"totalCount": len(all), "pageItems": items})
	case "2/v2/ns/instance/list":
		return inData(info)
	case "2/v2/ns/service/list":
		return inData(map[string]any{"count": len(all), "services": names})
	case "1/v1/ns/instance/list":
		return http.StatusOK, info
	case "1/v1/ns/service/list":
		return http.StatusOK, map[string]any{"count": len(all), "doms": names}
	case "1/v1/ns/catalog/services", "2/v1/ns/catalog/services":
		return http.StatusOK, map[string]any{"count": len(all), "serviceList": items}
	case "3/v2/ns/instance/list", "3/v2/ns/service/list":
		return http.StatusGone, "Current API will be deprecated"
	}
	return http.StatusNotFound, "not found"
}

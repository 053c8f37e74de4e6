package traffic

import "testing"

func TestAShownURLHasNoSecret(t *testing.T) {
	for _, row := range []struct {
		name, reason, want string
		outcome            Outcome
	}{
		{name: "a/b?page=2&sig=abc#Accept=text", want: "/a/b?page=***&sig=***"},
		{name: "a?hunter2&c2VjcmV0==#", want: "/a?***&***"},
		{name: "cart;jsessionid=abc#", want: "/cart;***"},
		{name: "bot123:AAHdqTcv-CH1vGWJ_xfSeofS/getMe#", want: "/bot123:***/getMe"},
		{name: "reset/0123456789abcdef0123#", want: "/reset/***"},
		{name: "session/adf4238a-882b-9ddc-4a9d-5b6758e4159e", want: "/session/***"},
		{name: "fetch/ann:hers@host/a#", want: "/fetch/***@host/a"},
		{name: "users/ann/mail#@=00ff", want: "/users/***"},
		{name: "users/ann/mail", reason: "credentials", want: "/users/***"},
		{name: "users/ann/mail", reason: "rule", want: "/users/***"},
		{name: "users/ann/mail#", outcome: Error, want: "/users/***"},
		{name: "v2/app/blobs/sha256:0123456789abcdef0123#", want: "/v2/app/blobs/sha256:0123456789abcdef0123"},
		{name: "numpy-2.1-cp312-cp312-manylinux_2_17_x86_64.whl#", want: "/numpy-2.1-cp312-cp312-manylinux_2_17_x86_64.whl"},
		{name: "a\x1b[2J\u202e", want: "/a\ufffd[2J\ufffd"},
	} {
		r := Request{Name: row.name, Reason: row.reason, Outcome: row.outcome, URL: true}
		if got := r.Shown(); got != row.want {
			t.Errorf("%q is shown as %q, want %q", row.name, got, row.want)
		}
	}
}

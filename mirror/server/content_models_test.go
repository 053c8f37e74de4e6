package server_test

import "testing"

func TestAHubsQuestionByPostIsARead(t *testing.T) {
	for target, isRead := range map[string]bool{
		"/api/datasets/team/sales/paths-info/main": true,
		"/api/models/team/paths-info/commit/main":  false,
	} {
		n, say := startSaying(t, withProfile("models"))
		post := func() reply {
			return n.dial().send(head("POST "+target, "Content-Length: 7") + "paths=a").reply("POST")
		}
		say(utterance{200, "Content-Type: application/json", "[]"})
		post()
		say(unavailable)
		if r := post(); (r.body == "[]") != isRead {
			t.Errorf("%s: %s", target, r)
		}
	}
}

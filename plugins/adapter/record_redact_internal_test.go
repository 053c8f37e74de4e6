package adapter

import (
	"os"
	"strings"
	"testing"
)

func TestAFixtureHasOnePlaceholderForEachSecret(t *testing.T) {
	f := &Fixture{
		Config: map[string]any{"url": "http://h/admin", "api_key": "MADE/UP", "login": map[string]any{"password": "admin"}},
		Exchanges: []Exchange{
			{Request: "POST http://h/admin/login", Body: new(`{"password": "admin"}`), Answer: `{"access_token":"MADE-UP-1","session":"MADE-UP-2"}`,
				AnswerHeaders: map[string]string{"Set-Cookie": "id=MADE-UP-3; Path=/admin"}},
			{Request: "GET http://h/admin/web?k=MADE%2FUP&p=admin", Answer: `{"Key":"web"}`},
		},
		Cases: []Case{{Name: "web", Lookup: "web", Error: "refused: MADE-UP-1"}},
	}
	f.redact([]string{"MADE-UP-2"})
	path := t.TempDir() + "/f.yaml"
	if err := f.Write(path); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(path); err != nil || strings.Contains(string(text), "MADE") {
		t.Errorf("%s, %v", text, err)
	}
	key, password := f.Config["api_key"].(string), f.Config["login"].(map[string]any)["password"].(string)
	if e := f.Exchanges[1]; e.Request != "GET http://h/admin/web?k="+key+"&p="+password || e.Answer != `{"Key":"web"}` || key == password {
		t.Errorf("%+v with %v", e, f.Config)
	}
	if body := *f.Exchanges[0].Body; body != `{"password": "`+password+`"}` || f.Config["url"] != "http://h/admin" {
		t.Errorf("%s with %v", body, f.Config)
	}
}

func TestStepsKeepTheirBoundsAroundAnEscapedSecret(t *testing.T) {
	var steps []Step
	for _, s := range [][2]string{
		{`LOGIN {"pass":"MADE\"UP\u003c-12"}`, `no MADE\"UP\u003c-12>`}, {"GET a", `OK {"token":"MADE\/UP"}`},
		{`AGAIN MADE\"`, "1"}, {`UP\u003c-12;`, "2"}, {"GET b", "3"},
	} {
		steps = append(steps, Step{request: []byte(s[0]), answer: []byte(s[1])})
	}
	f := &Fixture{Secrets: map[string]string{"password": `MADE"UP<-12`}, Sockets: []Socket{{Dialogue: steps}}}
	f.redact(nil)
	var got string
	for _, s := range steps {
		got += s.Request + "|" + s.Answer + "|"
	}
	want := `LOGIN {"pass":"xredacted-1"}|no xredacted-1>|GET a|OK {"token":"acted-2"}|AGAIN |1|xredacted-1;|2|GET b|3|`
	if got != want || f.Secrets["password"] != "xredacted-1" {
		t.Errorf("%s with %v, want\n%s", got, f.Secrets, want)
	}
}

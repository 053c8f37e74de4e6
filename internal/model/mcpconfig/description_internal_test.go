package mcpconfig

import "testing"

func TestAKeyBeforeAVariableIsNoTemplate(t *testing.T) {
	for _, row := range []struct {
		value        string
		secret, kept bool
	}{
		{"Bearer {token}", true, true},
		{"GITHUB_PAT={token}", true, true},
		{"Authorization: Bearer {token}", true, true},
		{"X-Tenant: {tenant}", false, true},
		{"a8f7e6d5c4b3:{v}", true, false},
		{"a8f7e6d5c4b3={v}", true, false},
		{"swordfish:{v}", true, false},
		{"sk-a8f7e6d5c4b3a2f1e0d9c8b7a6:{v}", false, false},
	} {
		in := object{"value": row.value, "isSecret": row.secret}
		if hideInput(in, "B", true); (in["value"] != nil) != row.kept {
			t.Errorf("%+v became %v", row, in)
		}
	}
}

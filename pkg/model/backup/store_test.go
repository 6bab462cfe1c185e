package backup

import (
	"fmt"
	"strings"
	"testing"
)

func TestInvalidStoresAreRefused(t *testing.T) {
	for want, s := range map[string]Store{
		"":                           {URL: "sftp://backup@server:2222/export/backup", KeyFile: "/root/.ssh/backup"},
		"directory: a store has":     {},
		"a store has one of the two": {Directory: "/backup", URL: "sftp://server/backup"},
		"url: this is not the URL":   {URL: "http://server/x"},
		"not the URL of a store":     {URL: "sftp://server/"},
		"use sftp://USER@HOST/PATH":  {URL: "sftp://-oProxyCommand=x/y"},
		"has a password":             {URL: "sftp://user:secret@server/x"},
		"directory: the path":        {Directory: "/a/../b"},
		"key_file: \"id\"":           {URL: "sftp://server/x", KeyFile: "id"},
		"key_file: \"/id\"":          {Directory: "/backup", KeyFile: "/id"},
	} {
		var faults []string
		s.Check(func(key, _, format string, args ...any) {
			faults = append(faults, key+": "+fmt.Sprintf(format, args...))
		})
		text := strings.Join(faults, "\n")
		if want == "" && text != "" || !strings.Contains(text, want) || strings.Contains(text, "secret") {
			t.Errorf("%+v: %q, want %q", s, text, want)
		}
	}
}

package redact

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

func TestScreenKeepsOnlyOurOwnWords(t *testing.T) {
	const stars = Masked + ForAdministrators
	screen := NewScreen([]string{"start", "5432", "Lion-4711"})
	screen.Asked = "shop"
	for text, want := range map[string]string{
		`/s ended with exit status 1: "a \"b\" c"; repair it`: "/s ended with exit status 1: " + stars + "; repair it",
		`the options "x" and "y" are not valid`:               "the options " + stars + " and *** are not valid",
		`no resource group "shop"`:                            `no resource group "shop"`,
		`cannot start on port 5432 as Lion-4711`:              "cannot start on port 5432 as " + stars,
		`http://me@db:81/a?b=c: no answer`:                    "http://db:81/" + stars + ": no answer",
		`http://db/ answers 500`:                              `http://db/ answers 500`,
		`it said "half`:                                       "it said " + stars,
		`half:"; repair it`:                                   stars,
		`half" was said`:                                      stars,
	} {
		if got := screen.Message(text); got != want || screen.Message(got) != want {
			t.Errorf("%s\n got %s\nthen %s\nwant %s", text, got, screen.Message(got), want)
		}
	}
}

func TestShortenedMessageShowsNoOutput(t *testing.T) {
	output := strings.Repeat(`Z "Z\ `, 20)
	text := fmt.Sprintf("app: /start failed: %q; then /stop failed: %q; repair them", output, output)
	for first := 10; first < len(text); first++ {
		for _, cut := range []func(string, int) string{phrase.ShortenMiddle, phrase.ShortenAtWord, phrase.ShortenToHead} {
			once := cut(text, first)
			for _, short := range []string{once, cut("group: "+once+strings.Repeat(" more", 200), 900)} {
				if got := (Screen{}).Message(short); strings.Contains(got, "Z") {
					t.Fatalf("%s\nshows %s", short, got)
				}
			}
		}
	}
}

func TestReleasedMessagesShowNoOutput(t *testing.T) {
	for _, text := range []string{
		`app: /opt/start ended with exit status 1: "+ false scott/zebra"`,
		`app: the agent's start ended with 1, failed: "zebra"`,
		`app: systemctl ended with exit status 1: "Job failed"; its journal says: zebra; zebra`,
		`app: /notify ended with exit status 1: "last": zebra`,
		`app: it failed with exit status 3: zebra`,
		`app: /dump has failed with exit status 2: zebra; zebra`,
		`app: the program failed on node a with exit status 1: zebra`,
		`app: the agent /sbin/fence_x objects: zebra`,
		`app has the warning: zebra`,
		`app: by the assistant /check: zebra`,
		`app is refused by nginx -t: unknown directive zebra`,
		`app: psql: error: zebra`,
		`app: FATAL:  zebra`,
		`app: the kernel refuses the option zebra (tmpfs: Unknown parameter 'zebra')`,
		`app: http://a:***@db/zebra answers 500`,
	} {
		if got := (Screen{}).Message(text); strings.Contains(got, "zebra") || !strings.HasPrefix(got, "app") || !strings.Contains(got, ForAdministrators) {
			t.Errorf("%s\nshows %s", text, got)
		}
	}
}

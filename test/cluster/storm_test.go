package cluster

import (
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// The storm lets troubles happen that last, and only then looks at the cluster. docs/development/storm.md describes it.

var (
	stormPairs   = flag.Bool("storm.pairs", false, "play all ordered pairs of troubles")
	stormStories = flag.Int("storm.stories", 0, "play this many longer stories")
	stormStory   = flag.String("storm.story", "", "play these stories, in the form that a failure prints, with spaces between them")
	stormSeed    = flag.Uint64("storm.seed", 1, "the seed of the first story")
	stormPiece   = flag.String("storm.piece", "1/1", "play only this share of the stories")
	stormOnly    = flag.String("storm.only", "", "play only the stories whose short form matches this expression")
	stormShrink  = flag.Bool("storm.shrink", true, "shrink a story that fails")
)

// lessons are stories that have failed once. They are played when no flag asks for others.
var lessons = []string{
	"disk:1941:unmanage-group,standby-boots-into-cut",
	"database:2657:holder-hangs,holder-hangs",
	"fence:4459:holder-stop-fails,others-reverted-cut",
	"disk:1501:repository-reverted,holder-disk-hangs",
	"database:2586:holder-stop-fails,others-reverted-cut",
	"fence:6053:standby-disk-hangs",
	"cloud:8982:api-away,leader-restarts",
	"disk:7034:standby-runs-it-too,holder-without-repository+9.45s,repair+6.3s,power-cut+3.49s,holder-without-repository",
	"disk:1799510982:holder-stop-fails+6.94s,holder-paused,holder-mute+6.96s,repair,standby-off",
	"disk:878:holder-cut,repository-reverted",
	"fence:1799510697:holder-flaps,repair,holder-monitor-fails,holder-disk-hangs,application-crashes",
	"disk:390:holder-hangs,standby-disk-hangs",
	"rooms:8165:order-later,standby-monitor-fails",
	"cloud:9401:power-cut,order-later",
	"fence:5077:third-off,standby-off",
	"disk:917:holder-cut-standby-boots,holder-off",
	"fence:3:holder-deaf+220ms,leader-cut,repair",
	"cloud:1799480336:holder-monitor-fails+1.4s,move,standby-disk-hangs+5.23s,repair",
	"disk:703:repository-silent,holder-paused",
	"disk:419:holder-hangs,turn-other",
	"fence:4693:fence-lies,holder-deaf",
	"fence:5692:unmanage-group,holder-hangs",
	"cloud:770244125:holder-cut,standby-monitor-fails+7.73s,holder-cut+3.21s,holder-off",
	"database:903197:idle-standby-older,move",
	"database:2:move,holder-deaf",
	"fence:1:unmanage-group,turn-holder",
	"fence:1:holder-paused,leader-restarts",
	"cloud:1799428466:switch-reboots+8.51s,standby-monitor-hangs,holder-hangs+330ms,holder-off",
	"cloud:1799428565:holder-off+3.26s,holder-disk-swapped,third-off,holder-monitor-fails",
	"rooms:1799428457:holder-hangs,move+4.46s,standby-runs-it-too",
	"fence:1:holder-returns-elsewhere+250ms,holder-cut",
	"fence:1:holder-returns-elsewhere,others-reverted-cut",
	"rooms:1:standby-runs-it-too",
	"rooms:5329:unmanage,holder-disk-hangs",
	"disk:1:standby-disk-swapped,power-cut,holder-off",
	"database:1:holder-hangs,others-reverted-cut",
	"fence:1:standby-monitor-fails,daemons-restart,holder-off",
	"database:1:daemons-restart,daemons-restart,others-reverted-off",
	"fence:1:raise-tolerance,holder-cut+10ms,others-reverted",
	"database:1711:holder-disk-full,holder-disk-hangs",
	"database:5270:others-reverted-cut",
	"database:1527:standby-monitor-hangs,standby-reverted-briefly",
	"database:2222:standby-reverted-briefly,move",
	"database:1:copy-put-back,holder-off",
	"rooms:5994:holder-monitor-fails,holder-stop-fails+400ms,holder-reverted",
	"rooms:1:standby-monitor-hangs+1s,holder-monitor-fails,holder-disk-full,holder-off",
	"rooms:1:standby-monitor-fails,holder-off",
	"fence:1:standby-disk-hangs,stop-node",
	"disk:1:standby-disk-hangs,holder-monitor-fails",
	"disk:469:holder-without-repository,holder-stop-fails",
	"disk:300:holder-hangs,standby-monitor-fails",
	"disk:504:repository-silent,daemons-restart",
	"disk:954:others-reverted,repository-reverted",
	"disk:1:move,move-into-cut",
	"disk:20270447:standby-disk-hangs,holder-monitor-fails",
	"database:1612:holder-monitor-fails,holder-disk-hangs",
	"rooms:4055:standby-disk-hangs,raise-tolerance",
	"database:1656:holder-hangs,others-reverted",
	"disk:32:standby-start-fails,move-into-cut",
	"disk:140:standby-monitor-fails,repository-reverted",
	"disk:284:holder-monitor-fails,holder-reverted",
	"disk:377:holder-disk-full,holder-stop-fails",
	"disk:1205:unmanage,holder-off",
	"disk:1057:repository-reverted,holder-off",
	"database:1492:standby-monitor-fails,others-reverted-cut",
	"database:1606:holder-monitor-fails,holder-start-fails",
	"database:1930:holder-off,replace-standby",
	"database:7198:holder-cut,standby-monitor-hangs",
	"database:2343:stop-node,holder-off",
	"fence:2722:holder-monitor-fails,others-reverted-cut",
	"fence:2885:standby-disk-hangs,holder-off",
	"fence:3131:standby-off,others-reverted-off",
	"rooms:4649:manage-into-cut,room-off",
	"rooms:4681:unmanage,holder-off",
	"disk:1799035231:holder-hangs+1.52s,standby-off+7.15s,holder-off",
	"disk:1799035098:standby-disk-hangs,holder-mute",
	"fence:1799035179:holder-disk-full+9.2s,fence-lies",
	"fence:1799035380:holder-monitor-fails+3.16s,holder-reverted+8.17s,holder-off",
	"fence:1799042759:standby-start-hangs+5.6s,move,standby-monitor-fails",
	"database:1799042855:unmanage+3.82s,holder-off",
	"rooms:1799035380:holder-monitor-fails+3.16s,holder-reverted+8.17s,holder-off",
	"rooms:1799043602:standby-monitor-hangs+8.36s,power-cut",
	"database:1799043163:third-off+8.11s,standby-disk-hangs,daemons-restart",
	"database:1876:holder-lossy,holder-disk-hangs",
	"rooms:1799106212:holder-start-fails+200ms,standby-start-fails+2.95s,power-cut",
	"cloud:1799105949:third-off+5.59s,others-reverted-off,standby-monitor-hangs",
	"database:1799106430:holder-stop-fails+640ms,holder-hangs,unmanage",
	"rooms:1799122779:holder-disk-full,link-cut,repair",
	"cloud:1799122916:others-reverted-off,holder-lossy+8.93s,repair+370ms,standby-disk-hangs",
	"database:1799120866:replace-standby+2s,others-reverted-off",
	"fence:1799120474:clock-wrong,others-reverted+9.09s,others-reverted-off+1.64s,fence-away",
}

func TestStorm(t *testing.T) {
	excused, played, lasted := map[string]int{}, 0, time.Duration(0)
	followed, plans := map[string]int{}, 0
	for _, st := range chosenStories(t) {
		t.Run(st.String(), func(t *testing.T) {
			res := play(t, st)
			played, lasted, plans = played+1, lasted+res.lasted, plans+res.plansHeld
			for key := range res.excused {
				excused[key]++
			}
			if res.found == nil {
				for code := range res.followed {
					followed[code]++
				}
				return
			}
			if *stormShrink {
				st, res = shrink(t, st, res)
			}
			t.Errorf("%s\n%s: %s\nTo repeat it: make storm STORY=%s\n%s", st.words(), res.found.question, res.found.text, st, strings.Join(res.evidence, "\n"))
		})
	}
	t.Logf("%d stories in %v of fake time; %d plans were compared with what happened", played, lasted.Round(time.Minute), plans)
	t.Logf("the operator has typed the commands of: %v", followed)
	for _, key := range slices.Sorted(maps.Keys(excused)) {
		t.Logf("the exception %s has applied in %d", key, excused[key])
	}
}

func chosenStories(t *testing.T) (chosen []story) {
	var list []story
	if *stormPairs {
		list = allPairs(*stormSeed)
	}
	for i := range *stormStories {
		list = append(list, drawStory(*stormSeed+uint64(i)))
	}
	named := strings.Fields(*stormStory)
	if len(list)+len(named) == 0 {
		named = lessons
	}
	for _, text := range named {
		st, err := parseStory(text)
		must(t, err)
		list = append(list, st)
	}
	var piece, pieces int
	if _, err := fmt.Sscanf(*stormPiece, "%d/%d", &piece, &pieces); err != nil || piece < 1 || piece > pieces {
		t.Fatalf("-storm.piece=%s is not like 2/8", *stormPiece)
	}
	only, err := regexp.Compile(*stormOnly)
	must(t, err)
	list = slices.DeleteFunc(list, func(st story) bool { return !only.MatchString(st.String()) })
	for i := piece - 1; i < len(list); i += pieces {
		chosen = append(chosen, list[i])
	}
	return chosen
}

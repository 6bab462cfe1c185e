package executor

import (
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestStartDoesNotWaitForALogDiskThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		late, err := os.Open(os.DevNull)
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		f, err := openWithin(outputPatience, func() (*os.File, error) { time.Sleep(time.Hour); return late, nil })
		if f != nil || err == nil || time.Since(began) != outputPatience {
			t.Errorf("%v, %v after %v", f, err, time.Since(began))
		}
		time.Sleep(2 * time.Hour)
		if late.Close() == nil {
			t.Error("the file that came too late has stayed open")
		}
	})
}

package account

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// On Linux a lock takes the place of the account's expiry date. So the date is set aside during the lock, and put back after
// it. An unlock never removes a date: that is the administrator's.

const (
	lockDay      = 1 // the expiry that stands for a lock; some use 0
	secondsOfDay = int64(24 * time.Hour / time.Second)
	expiryFormat = 1
)

type keptExpiry struct {
	Day int64 `json:"day"`
}

func (k *Keeper) today() int64 { return k.o.Now().Unix() / secondsOfDay }

func (k *Keeper) expiryFile(user string) string {
	return filepath.Join(k.o.ExpiryDir, url.PathEscape(user)+".json")
}

// beforeLockChanges keeps the date that a lock would replace, or gives want the date that it has after an unlock.
func (k *Keeper) beforeLockChanges(now User, want *User) error {
	switch {
	case k.o.System == AIX || now.Locked == want.Locked:
		return nil
	case want.Locked && now.expires == 0:
		return k.forgetExpiry(now.Name)
	case want.Locked:
		err := os.MkdirAll(k.o.ExpiryDir, 0o700)
		if err == nil {
			err = durable.Save(k.expiryFile(now.Name), expiryFormat, keptExpiry{now.expires})
		}
		if err != nil {
			return fmt.Errorf("nothing was changed, because the account's expiry date could not be kept: %w", err)
		}
		return nil
	}
	kept := keptExpiry{now.expires}
	if now.expires == 0 {
		if _, err := durable.Load(k.expiryFile(now.Name), expiryFormat, &kept); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("nothing was changed, because the account's expiry date cannot be read: %w", err)
		}
	}
	if kept.Day != 0 && kept.Day <= k.today() {
		return fmt.Errorf("nothing was changed, because the account expired on %s. To give it a new date, or none with -1, run on this node: "+
			"chage -E YYYY-MM-DD %s", time.Unix(kept.Day*secondsOfDay, 0).UTC().Format(time.DateOnly), now.Name)
	}
	want.expires = kept.Day
	return nil
}

func (k *Keeper) forgetExpiry(user string) error {
	if k.o.System == AIX {
		return nil
	}
	if err := os.Remove(k.expiryFile(user)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

package resources

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/monitor"
)

// mostMountUsers is how many processes are named for one group.
const mostMountUsers = 10

// MountUsers describes the processes that use the group's file systems here, other than those of its applications.
func (wk *Worker) MountUsers(ctx context.Context, group string) ([]string, error) {
	t, err := wk.Target(wk.View().Definition, group, 0)
	if err != nil {
		return nil, err
	}
	var users []executor.MountUser
	for _, r := range t.Resources {
		if x, ok := wk.needs.Executors[r.Kind].(executor.Unmounter); ok {
			found, err := x.MountUsers(ctx, r)
			if err != nil {
				return nil, err
			}
			users = append(users, found...)
		}
	}
	users = slices.DeleteFunc(users, func(u executor.MountUser) bool { return u.PID == os.Getpid() })
	for _, r := range t.Resources {
		if r.App == nil || len(users) == 0 {
			continue
		}
		owns := func(pid int) bool { return wk.whose(r)(ctx, pid, 0) == monitor.Own }
		if x, ok := wk.needs.Executors[r.Kind].(executor.Claimer); ok {
			owns = x.Claims(ctx, r)
		}
		users = slices.DeleteFunc(users, func(u executor.MountUser) bool { return owns(u.PID) })
	}
	var out []string
	for i, u := range users {
		if i == mostMountUsers {
			return append(out, fmt.Sprintf("and %d more", len(users)-i)), nil
		}
		name := fmt.Sprint(u.PID)
		if u.Command != "" {
			name += " (" + u.Command + ")"
		}
		out = append(out, "process "+name+" uses "+u.MountPoint+", and is ended before the unmount")
	}
	return out, nil
}

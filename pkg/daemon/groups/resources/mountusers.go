package resources

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
)

// mostMountUsers is how many processes are named for one group.
const mostMountUsers = 10

// diskUsersLimit bounds how long a group whose application already serves waits to be called online.
const diskUsersLimit = 10 * time.Second

// MountUsers describes the processes that use the group's file systems here, other than those of its applications.
func (wk *Worker) MountUsers(ctx context.Context, group string) ([]string, error) {
	t, err := wk.Target(wk.View().Definition, group, 0)
	if err != nil {
		return nil, err
	}
	users, err := wk.foreignUsers(ctx, t)
	if err != nil {
		return nil, err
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

func (wk *Worker) usersOfMounts(ctx context.Context, t Target) (users []executor.MountUser, err error) {
	for _, r := range t.Resources {
		if x, ok := wk.needs.Executors[r.Kind].(executor.Unmounter); ok {
			found, err := x.MountUsers(ctx, r)
			if err != nil {
				return nil, err
			}
			users = append(users, found...)
		}
	}
	return slices.DeleteFunc(users, func(u executor.MountUser) bool { return u.PID == os.Getpid() }), nil
}

// DiskUsers lists the processes that use the file systems of an application's group.
func (wk *Worker) DiskUsers(ctx context.Context, app executor.Resource) (pids []int) {
	t, err := wk.Target(wk.View().Definition, app.Group, 0)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, diskUsersLimit)
	defer cancel()
	users, err := wk.usersOfMounts(ctx, t)
	if err != nil {
		wk.Log().Warn("cannot find the processes that use a group's file systems", "group", app.Group, "cause", err.Error())
	}
	for _, u := range users {
		pids = append(pids, u.PID)
	}
	return pids
}

// foreignUsers lists the users of the mounts that belong to none of the group's applications.
func (wk *Worker) foreignUsers(ctx context.Context, t Target) ([]executor.MountUser, error) {
	users, err := wk.usersOfMounts(ctx, t)
	if err != nil {
		return nil, err
	}
	for _, r := range t.Resources {
		if r.App == nil || len(users) == 0 {
			continue
		}
		owns := wk.owns(ctx, r)
		users = slices.DeleteFunc(users, func(u executor.MountUser) bool { return owns(u.PID) })
	}
	return users, nil
}

// owns returns a function that reports whether a process belongs to an application.
func (wk *Worker) owns(ctx context.Context, app executor.Resource) func(pid int) bool {
	if x, ok := wk.needs.Executors[app.Kind].(executor.Claimer); ok {
		return x.Claims(ctx, app)
	}
	return func(pid int) bool { return wk.whose(app)(ctx, pid, 0) == monitor.Own }
}

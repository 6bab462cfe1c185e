package linux

import (
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux/blockdev"
)

// MountUsers implements executor.Unmounter.
func (x *FileSystems) MountUsers(ctx context.Context, r executor.Resource) ([]executor.MountUser, error) {
	s, err := x.look(ctx, r)
	if err != nil {
		return nil, err
	}
	return usersOfMounts(slices.Concat(s.here, s.elsewhere))
}

// MountUsers implements executor.Unmounter.
func (x *AllFileSystems) MountUsers(_ context.Context, r executor.Resource) ([]executor.MountUser, error) {
	devices, err := x.devices(r.All.VolumeGroup)
	if err != nil {
		return nil, err
	}
	found, _, err := mountsOf(devices)
	if err != nil {
		return nil, err
	}
	var mounts []mtab.Mount
	for _, m := range found {
		mounts = append(mounts, m.Mount)
	}
	return usersOfMounts(mounts)
}

func usersOfMounts(mounts []mtab.Mount) ([]executor.MountUser, error) {
	var out []executor.MountUser
	for _, m := range mounts {
		users, err := blockdev.Users(m)
		if err != nil {
			return nil, err
		}
		for _, u := range users {
			if !slices.ContainsFunc(out, func(o executor.MountUser) bool { return o.PID == u.PID }) {
				out = append(out, executor.MountUser{PID: u.PID, Command: u.Command, MountPoint: m.Point, Writes: u.Writes(m.Point)})
			}
		}
	}
	return out, nil
}

package collect

import (
	"context"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// lookAIXSettings finds the settings with which AIX hides a failure from the cluster, or causes one.
func lookAIXSettings(ctx context.Context, l *looker) error {
	l.set(func(f *verify.Facts) { f.FileSizeLimit = host.FileSizeLimit() })
	if !host.OnAIX() || l.o.Definition == nil {
		return nil
	}
	var addresses []string
	if self := l.o.Definition.Node(l.o.Node); self != nil {
		for _, text := range self.Addresses {
			address, _, _ := strings.Cut(text, "/")
			addresses = append(addresses, address)
		}
	}
	unpolled, notCritical := host.UnpolledAdapters(ctx, addresses), host.RootNotCritical(ctx)
	l.set(func(f *verify.Facts) { f.UnpolledAdapters, f.RootNotCritical = unpolled, notCritical })
	return nil
}

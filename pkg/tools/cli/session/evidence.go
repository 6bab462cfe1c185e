package session

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/health"
)

// evidencePatience leaves clmgr check within the time of a monitoring plugin.
const evidencePatience = 3 * time.Second

// Evidence returns the lines that show what the nodes have seen of a group, or of everything. It returns none if the
// daemon does not tell, as an older one cannot: the verdict does not depend on these lines.
func (s *Session) Evidence(ctx context.Context, group string) []string {
	ctx, cancel := context.WithTimeout(ctx, evidencePatience)
	defer cancel()
	e, err := s.Client.Evidence(ctx, group)
	if err != nil {
		return nil
	}
	return health.EvidenceLines(&e)
}

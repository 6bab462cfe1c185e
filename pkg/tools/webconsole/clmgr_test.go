package webconsole_test

// The forms come from clmgr's table of commands, which that package fills. It imports this one, so only an external
// test may import it.
import _ "github.com/holdfast-ha/holdfast/pkg/tools/cli"

package rebuild

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestSignedImageBeatsNewerUnsignedImage(t *testing.T) {
	signed := api.BackupImage{Signature: api.SignatureVerified, Begun: time.Unix(1, 0)}
	unsigned := api.BackupImage{Signature: api.SignatureUnsigned, Begun: time.Unix(2, 0)}
	if !better(&signed, &unsigned) || better(&unsigned, &signed) || !better(&unsigned, &api.BackupImage{}) {
		t.Error("the order is wrong")
	}
}

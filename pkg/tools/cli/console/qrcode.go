package console

import (
	"cmp"
	"image"
	"strings"

	"github.com/boombuler/barcode/qr"
)

// qrMargin is the light border that cameras need to find the code.
const qrMargin = 3

// QRCode draws a text for a phone's camera; empty if the terminal is too narrow or cannot show it. It sets its own
// colours, because many cameras read only dark on light.
func QRCode(text string, columns int, getenv func(string) string) string {
	code, err := qr.Encode(text, qr.L, qr.Auto)
	if err != nil || getenv("TERM") == "dumb" {
		return ""
	}
	dark := func(x, y int) int {
		if image.Pt(x, y).In(code.Bounds()) {
			if red, _, _, _ := code.At(x, y).RGBA(); red == 0 {
				return 1
			}
		}
		return 0
	}
	// A character is twice as high as it is wide: it shows two dots with UTF-8, and half a dot without.
	width, height := 2, 1
	cell := func(x, y int) string { return []string{"\x1b[47m  ", "\x1b[40m  "}[dark(x, y)] }
	if strings.Contains(strings.ToUpper(cmp.Or(getenv("LC_ALL"), getenv("LC_CTYPE"), getenv("LANG"))), "UTF") {
		width, height = 1, 2
		cell = func(x, y int) string { return []string{" ", "▀", "▄", "█"}[dark(x, y)+2*dark(x, y+1)] }
	}
	area := code.Bounds().Inset(-qrMargin)
	if area.Dx()*width > columns {
		return ""
	}
	var out strings.Builder
	for y := area.Min.Y; y < area.Max.Y; y += height {
		out.WriteString("\x1b[30;47m")
		for x := area.Min.X; x < area.Max.X; x++ {
			out.WriteString(cell(x, y))
		}
		out.WriteString("\x1b[0m\n")
	}
	return out.String()
}

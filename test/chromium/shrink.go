package chromium

import (
	"bytes"
	"cmp"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"maps"
	"slices"
)

// shrink reduces a PNG file to a few of its most frequent colours, which makes it small enough for the documentation.
func shrink(file []byte) ([]byte, error) {
	const colours, alike = 32, 12
	full, err := png.Decode(bytes.NewReader(file))
	if err != nil {
		return nil, err
	}
	area, pixels := full.Bounds(), map[color.RGBA]int{}
	for y := area.Min.Y; y < area.Max.Y; y++ {
		for x := area.Min.X; x < area.Max.X; x++ {
			pixels[color.RGBAModel.Convert(full.At(x, y)).(color.RGBA)]++
		}
	}
	near := func(a, b uint8) bool { return max(a, b)-min(a, b) < alike }
	var palette color.Palette
	for _, c := range slices.SortedFunc(maps.Keys(pixels), func(a, b color.RGBA) int { return cmp.Compare(pixels[b], pixels[a]) }) {
		background := pixels[c] > area.Dx()*area.Dy()/50
		if len(palette) < colours && (background || !slices.ContainsFunc(palette, func(other color.Color) bool {
			o := other.(color.RGBA)
			return near(c.R, o.R) && near(c.G, o.G) && near(c.B, o.B)
		})) {
			palette = append(palette, c)
		}
	}
	small := image.NewPaletted(area, palette)
	draw.Draw(small, area, full, area.Min, draw.Src)
	var out bytes.Buffer
	err = (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&out, small)
	return out.Bytes(), err
}

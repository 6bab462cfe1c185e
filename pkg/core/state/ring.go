package state

// This file has the bounded list in which the replicated state keeps its histories.

// A Ring is a bounded list that shares its blocks between versions: Push copies at most one block and the list of blocks.
type Ring[T any] struct {
	blocks []*[RingBlock]T // full ones, oldest first
	tail   []T             // shorter than Block
}

// RingBlock is the number of entries by which a list may exceed its limit.
const RingBlock = 32

// Push returns the list with v added, and with its oldest block dropped when at least limit entries are left without it.
func (r Ring[T]) Push(v T, limit int) Ring[T] {
	tail := make([]T, len(r.tail)+1, RingBlock)
	copy(tail, r.tail)
	tail[len(r.tail)] = v
	if len(tail) < RingBlock {
		return Ring[T]{blocks: r.blocks, tail: tail}
	}
	from := 0
	if (len(r.blocks)+1)*RingBlock > limit {
		from = 1
	}
	blocks := make([]*[RingBlock]T, 0, len(r.blocks)+1-from)
	blocks = append(blocks, r.blocks[from:]...)
	return Ring[T]{blocks: append(blocks, (*[RingBlock]T)(tail))}
}

// Each calls f for all entries, oldest first.
func (r Ring[T]) Each(f func(*T)) {
	for _, b := range r.blocks {
		for i := range b {
			f(&b[i])
		}
	}
	for i := range r.tail {
		f(&r.tail[i])
	}
}

// Last returns the newest entry, or nil if there is none.
func (r Ring[T]) Last() *T {
	if n := len(r.tail); n > 0 {
		return &r.tail[n-1]
	}
	if n := len(r.blocks); n > 0 {
		return &r.blocks[n-1][RingBlock-1]
	}
	return nil
}

// List copies all entries, oldest first.
func (r Ring[T]) List() []T {
	out := make([]T, 0, len(r.blocks)*RingBlock+len(r.tail))
	r.Each(func(v *T) { out = append(out, *v) })
	return out
}

// ringOf builds a ring from the newest entries of the list.
func ringOf[T any](list []T, limit int) Ring[T] {
	var r Ring[T]
	for _, v := range list {
		r = r.Push(v, limit)
	}
	return r
}

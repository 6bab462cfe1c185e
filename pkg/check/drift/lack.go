package drift

// Lacks is what a standby has not as the holder of a group has it.
type Lacks struct {
	Holder string
	// Unknown says why the nodes were not compared.
	Unknown string
	List    []Lack
}

// A Lack is a Difference as it has been judged.
type Lack struct {
	Subject, Fault string
	Mend           Mend
	// Accepted means that an administrator wants it so, and Note that nothing shows that it matters.
	Accepted, Note bool
	// Closed means that the holder's file is more open.
	Closed bool
}

// A Mend says what of the holder's file would end a difference.
type Mend int

const (
	ByHand     Mend = iota // no copy would do
	ByCreation             // the path is missing
	ByContent
	ByRights
	// ByOwnVersion means that the file names a node, or that each node may have its own.
	ByOwnVersion
)

package cluster

// IsWitness reports whether the node of that name is a witness.
func (d *Definition) IsWitness(name string) bool {
	n := d.Node(name)
	return n != nil && n.Witness
}

// ServingNodes lists the names of the nodes that can hold groups, which are all but the witnesses.
func (d *Definition) ServingNodes() []string {
	var out []string
	for i := range d.Nodes {
		if !d.Nodes[i].Witness {
			out = append(out, d.Nodes[i].Name)
		}
	}
	return out
}

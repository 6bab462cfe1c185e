package simulate

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// maxFile is the maximum size of a scenario file.
const maxFile = 8 << 20

// Command is `clmgr simulate FILE STEP...`: it reads the file from in, writes the report to out and messages to errs, and
// returns the exit status.
func Command(name string, in io.Reader, asJSON bool, out, errs io.Writer, steps ...string) int {
	data, err := io.ReadAll(io.LimitReader(in, maxFile+1))
	if err == nil && len(data) > maxFile {
		err = fmt.Errorf("the file is larger than %d MiB", maxFile>>20)
	}
	if err != nil {
		fmt.Fprintf(errs, "%s: cannot read the scenario: %v\n", name, err)
		return ExitUnusable
	}
	doc, err := config.DecodeScenario(name, data)
	var r *Report
	if err == nil {
		r, err = Run(doc, steps...)
	}
	if err == nil && doc.ClusterFile && len(steps) == 0 {
		err = config.Faults{{File: name, Text: fmt.Sprintf("this is a cluster file, so it has no steps. Write them after its name: "+
			"clmgr simulate FILE 'online cluster' 'crash %s'", doc.Cluster.ServingNodes()[0])}}
	}
	if err != nil {
		if faults := config.Faults(nil); !errors.As(err, &faults) {
			fmt.Fprint(errs, "ERROR: ")
		}
		fmt.Fprintln(errs, strings.TrimRight(err.Error(), "\n"))
		return ExitUnusable
	}
	status := r.write(asJSON, out, errs)
	for _, w := range r.warnings(doc) {
		fmt.Fprintln(errs, "WARNING: "+w)
	}
	return status
}

// warnings says where the report may not answer the question that was meant.
func (r *Report) warnings(doc *config.Scenario) []string {
	var out []string
	if doc.Unfilled() > 0 {
		out = append(out, "the file has places marked FILL_IN, so their examples were used. Fill them in before you apply it")
	}
	if doc.Cluster.Undecided() && !doc.AssumeMajority {
		out = append(out, "a real cluster refuses two nodes without a third vote, so a repository volume was assumed. Add a witness or repositories: to the cluster")
	}
	if slices.ContainsFunc(r.Steps[:len(doc.Steps)], func(s *StepReport) bool { return s.NoMajority != "" }) && !r.OK {
		out = append(out, "the cluster lost its majority. To test placement alone, add the line assume_majority: true to the scenario")
	}
	starts := func(s *StepReport) bool {
		verb := strings.Fields(s.Do)[0]
		return verb == "online" || verb == "join"
	}
	if doc.ClusterFile && !slices.ContainsFunc(r.Steps, starts) {
		out = append(out, "cluster services never ran, so no group did. Begin with the step 'online cluster'")
	}
	return out
}

// write prints the report and returns the exit status.
func (r *Report) write(asJSON bool, out, errs io.Writer) int {
	write := r.Text
	if asJSON {
		write = r.JSON
	}
	if err := write(out); err != nil {
		fmt.Fprintf(errs, "cannot write the report: %v\n", err)
		return ExitBroken
	}
	if !r.OK {
		return ExitBroken
	}
	return ExitHeld
}

package keepalived

import (
	"regexp"
	"strconv"
	"strings"
)

var (
	loopHead = regexp.MustCompile(`^~(SEQx?|LST)\s*\(([^()]*)\)(.*)$`)
	tuple    = regexp.MustCompile(`\{([^{}]*)\}`)
)

// loop expands ~SEQ and ~LST, which repeat the rest of the line with other values of their parameters.
func (r *reader) loop(at position, line string) error {
	var rows [][]string // the parameters' names, and then their values for each round
	match := loopHead.FindStringSubmatch(line)
	if match != nil {
		args, _ := r.substitute(at, match[2])
		if match[1] == "LST" {
			rows = list(args)
		} else {
			rows = sequence(fields(args), match[1] == "SEQx")
		}
	}
	if len(rows) == 0 {
		r.add(&statement{position: at, words: []string{"loop"}, problem: "this is neither ~SEQ(name, start, step, end) nor ~LST(name, values)"})
		return nil
	}
	r.add(&statement{position: at, words: []string{"~" + match[1]}, remark: "the loop is written out"})
	for _, values := range rows[1:] {
		for i, name := range rows[0] {
			r.parameters[name] = ""
			if i < len(values) {
				r.parameters[name] = values[i]
			}
		}
		r.lines += len(rows[0]) // A loop over nothing must end too.
		if err := r.expand(at, match[3]); err != nil {
			return err
		}
	}
	return nil
}

func fields(text string) []string {
	parts := strings.Split(text, ",")
	for i := range parts {
		parts[i] = strings.TrimSpace(parts[i])
	}
	return parts
}

func list(args string) [][]string {
	var rows [][]string
	if !strings.HasPrefix(strings.TrimSpace(args), "{") {
		for _, value := range fields(args) {
			rows = append(rows, []string{value})
		}
		return rows
	}
	for _, match := range tuple.FindAllStringSubmatch(args, -1) {
		rows = append(rows, fields(match[1]))
	}
	return rows
}

// sequence takes a name and then the end, the start and the end, or the start, the step and the end.
func sequence(args []string, hex bool) [][]string {
	var numbers []int64
	for _, arg := range args[1:] {
		n, err := strconv.ParseInt(arg, 0, 32)
		if err != nil {
			return nil
		}
		numbers = append(numbers, n)
	}
	if len(numbers) == 0 || len(numbers) > 3 {
		return nil
	}
	start, step, end := numbers[0], int64(1), numbers[len(numbers)-1]
	if len(numbers) == 1 {
		if start = 1; end < 0 {
			start = -1
		}
	}
	if len(numbers) == 3 {
		step = numbers[1]
	} else if end < start {
		step = -1
	}
	if step == 0 || (end-start)*step < 0 {
		return nil
	}
	base, rows := 10, [][]string{{args[0]}}
	if hex {
		base = 16
	}
	for i := range min((end-start)/step, maxLines) + 1 {
		rows = append(rows, []string{strconv.FormatInt(start+i*step, base)})
	}
	return rows
}

package session

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// A LogText is a log, for -o json.
type LogText struct {
	Path  string   `json:"path"`
	Lines []string `json:"lines"`
}

// A Record is one object of a query: attributes in order.
type Record []Pair

// A Pair is one value of a record. It has no type of its own, so that a list of them can be written without the names of its fields.
type Pair = struct{ Name, Value string }

// Value returns the value of the named attribute, ignoring case.
func (r Record) Value(name string) string {
	for _, a := range r {
		if strings.EqualFold(a.Name, name) {
			return a.Value
		}
	}
	return ""
}

// PrintRecords prints objects of a class in the form that was asked for.
func (s *Session) PrintRecords(class string, list []Record) error {
	switch s.Form {
	case FormJSON:
		return s.printJSON(list)
	case FormColon:
		if s.CSV {
			return s.printCSV(list)
		}
		return s.printColon(list)
	case FormXML:
		return s.printXML(class, list)
	}
	for i, r := range list {
		if i > 0 {
			fmt.Fprintln(s.Out)
		}
		for _, a := range r {
			fmt.Fprintf(s.Out, "%s=\"%s\"\n", a.Name, console.Quoted(a.Value))
		}
	}
	return nil
}

func (s *Session) printJSON(list []Record) error {
	out := make([]json.RawMessage, 0, len(list))
	for _, r := range list {
		// A map would lose the order, which is the table's.
		var b strings.Builder
		b.WriteByte('{')
		for i, a := range r {
			if i > 0 {
				b.WriteByte(',')
			}
			k, _ := json.Marshal(a.Name) // a string always encodes
			v, _ := json.Marshal(a.Value)
			b.Write(k)
			b.WriteByte(':')
			b.Write(v)
		}
		b.WriteByte('}')
		out = append(out, json.RawMessage(b.String()))
	}
	return console.WriteJSON(s.Out, out)
}

// printColon prints one line for each object; the delimiter within a value is marked by a backslash.
func (s *Session) printColon(list []Record) error {
	escape := strings.NewReplacer("\\", "\\\\", s.Delim, "\\"+s.Delim, "\n", " ")
	for i, r := range list {
		var names, values []string
		for _, a := range r {
			names = append(names, a.Name)
			values = append(values, escape.Replace(console.Printable(a.Value)))
		}
		if i == 0 && !s.NoHeader {
			fmt.Fprintln(s.Out, "# "+strings.Join(names, s.Delim))
		}
		fmt.Fprintln(s.Out, strings.Join(values, s.Delim))
	}
	return nil
}

// printCSV prints one line for each object. A spreadsheet would take some texts for formulas, so these get an apostrophe.
func (s *Session) printCSV(list []Record) error {
	var rows [][]string
	for i, r := range list {
		var names, values []string
		for _, a := range r {
			value := console.Printable(a.Value)
			if _, err := strconv.ParseFloat(value, 64); err != nil && strings.IndexAny(strings.TrimSpace(value), "=+-@") == 0 {
				value = "'" + value
			}
			names, values = append(names, a.Name), append(values, value)
		}
		if i == 0 && !s.NoHeader {
			rows = append(rows, names)
		}
		rows = append(rows, values)
	}
	return csv.NewWriter(s.Out).WriteAll(rows)
}

var xmlText = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "\"", "&quot;")

func (s *Session) printXML(class string, list []Record) error {
	tag := strings.ToUpper(class)
	fmt.Fprintf(s.Out, "<%sS>\n", tag)
	for _, r := range list {
		fmt.Fprintf(s.Out, "   <%s>\n", tag)
		for _, a := range r {
			fmt.Fprintf(s.Out, "      <%s>%s</%s>\n", a.Name, xmlText.Replace(console.Printable(a.Value)), a.Name)
		}
		fmt.Fprintf(s.Out, "   </%s>\n", tag)
	}
	fmt.Fprintf(s.Out, "</%sS>\n", tag)
	return nil
}

// PrintNames prints a bare list.
func (s *Session) PrintNames(class string, names []string) error {
	switch s.Form {
	case FormJSON:
		if names == nil {
			names = []string{}
		}
		return console.WriteJSON(s.Out, names)
	case FormXML:
		list := make([]Record, 0, len(names))
		for _, n := range names {
			list = append(list, Record{{"NAME", n}})
		}
		return s.printXML(class, list)
	}
	for _, n := range names {
		fmt.Fprintln(s.Out, console.Printable(n))
	}
	return nil
}

// PrintChosen prints records of the tables' own classes, with only the attributes given by -a. An unknown attribute is
// refused, provided there is a record to check against.
func (s *Session) PrintChosen(class string, list []Record) error {
	if len(s.Attrs) == 0 {
		return s.PrintRecords(class, list)
	}
	out := make([]Record, 0, len(list))
	for _, r := range list {
		var keep Record
		for _, a := range s.Attrs {
			i := slices.IndexFunc(r, func(x Pair) bool { return strings.EqualFold(x.Name, a) })
			if i < 0 {
				var all []string
				for _, x := range r {
					all = append(all, x.Name)
				}
				return exit.Fail(exit.NotFound, "%s has no attribute %s%s; it has: %s", class, strings.ToUpper(a),
					cluster.DidYouMean(strings.ToUpper(a), all), strings.Join(all, ", "))
			}
			keep = append(keep, r[i])
		}
		out = append(out, keep)
	}
	return s.PrintRecords(class, out)
}

// SnapshotNames lists the snapshots.
func SnapshotNames(list api.SnapshotList) []string {
	var out []string
	for i := range list.Snapshots {
		out = append(out, list.Snapshots[i].Name)
	}
	return out
}

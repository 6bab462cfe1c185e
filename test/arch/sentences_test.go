package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// releasedSentences is the only file that may search in our own sentences.
const releasedSentences = "pkg/model/problem/released.go"

// allowedSearches lists a file or directory, a part of the search, and why it does not decide by our wording.
var allowedSearches = []struct{ path, search, why string }{
	// The text is another program's or a library's.
	{"cmd/cllab/", "not permitted", "the kernel's error, through a child process"},
	{"pkg/daemon/admin/inspect/", "PRIVATE KEY", "PEM"},
	{"pkg/model/config/cluster.go", "snapshotMark", "the first line of a stored format"},
	{"pkg/daemon/checks/readiness/", "logTime", "a resource agent's timestamp"},
	{"pkg/maintenance/archive/command.go", "otherFileSystem", "tar"},
	{"pkg/maintenance/archive/sftp.go", "(text,", "ssh"},
	{"pkg/client/access.go", `"certificate"`, "crypto/tls"},
	{"pkg/quorum/consensus/store.go", `"not found"`, "Raft's stores"},
	{"pkg/util/durable/", "ENOSPC", "libraries that pass on only an error's text"},
	{"pkg/resource/", ".Output", "system commands and agents"},
	{"pkg/fencing/fenceagent/", ".Output", "fence agents"},
	{"pkg/resource/postgres/pgserver/audit.go", "relationPath", "PostgreSQL"},
	{"pkg/resource/postgres/pgserver/session.go", "timeout expired", "libpq"},
	{"pkg/platform/host/aixsettings.go", "notCritical", "lsvg"},
	{"pkg/tools/importer/pacemaker/cib/", "", "encoding/xml and pcs"},
	{"pkg/platform/sandbox/", "EROFS", "the C library, in an application's complaint"},
	{"pkg/maintenance/nim/disk.go", "usedMiB", "LVM"},
	{"pkg/maintenance/nim/trouble.go", "t.Text", "NIM"},
	{"pkg/quorum/peer/", `"tls: `, "crypto/tls"},
	{"pkg/check/verify/collect/", " hypervisor ", "/proc/cpuinfo"},

	// The text is not a sentence.
	{"cmd/cllab/", `"already"`, "a keyword in the lab's ledger"},
	{"pkg/", "EFI PART", "a signature on a disk"},
	{"pkg/maintenance/archive/aix.go", "aixListHead", "the mark of a file that we own"},
	{"pkg/model/backup/baseline.go", "Mounted", "the prefix of a stored key"},
	{"pkg/model/config/size.go", "Mark", "the mark of a file that we own"},
	{"pkg/resource/systemd/", "orderText", "the mark of a file that we own"},
	{"pkg/daemon/apiserver/mask.go", "freeCommand", "the kind of a stored audit record"},
	{"pkg/quorum/peer/relay.go", "viaRelay", "the prefix of an address"},

	// The search only shapes the text that is printed.
	{"pkg/util/redact/scrub_released.go", "(text,", "stored events have programs' output without quotes, after words that cannot change"},
	{"pkg/daemon/checks/preflight/node.go", "strings.Trim", "the name and the fix have their own places"},
	{"pkg/daemon/checks/readiness/finding.go", "executor.ThisNode", "other nodes show the node's name"},
	{"pkg/daemon/admin/status/concerns.go", "p.What, c.Node", "the node is named once"},
	{"pkg/check/health/text.go", "p.What, p.Why", "the reason is given once"},
	{"pkg/tools/webconsole/protection.go", "repo.Host", "the host is named once"},
	{"pkg/tools/cli/console/screen.go", "aCommand", "commands are not wrapped"},
	{"pkg/tools/cli/goal/saying.go", "(text,", "the lead-in must fit the grammar of what Goal.Missing returns"},
	{"pkg/tools/cli/session/report.go", "FIX=yes", "the option is named once"},
	{"pkg/maintenance/nim/trouble.go", "defaultAdvice", "a default is replaced, whatever its words"},
}

var (
	sentenceField = regexp.MustCompile(`^(Error|Why|What|Reason|Sentence|Message|Detail|Headline|Advice|Refused|Saw|Fix|Risk)$`)
	textSearch    = regexp.MustCompile(`^(Contains|Count|Equal|EqualFold|(Has|Cut|Trim)(Prefix|Suffix)|Cut|(Last)?Index|Replace.*|Split.*)$`)
	patternSearch = regexp.MustCompile(`^(Match|MatchString|Find(All)?(String|Submatch|Index).*|ReplaceAll.*String.*)$`)
	phrase        = regexp.MustCompile(`[a-zA-Z]{2}[:,]? [a-zA-Z]| [a-z]{3,}:? `)
	letter        = regexp.MustCompile(`[a-zA-Z]`)
)

// A search looks for the needle in the text, or compares the two.
type search struct {
	pkg          string
	at           ast.Expr
	text, needle ast.Expr
	compares     bool
	sentences    map[string]bool // the local variables that hold a sentence
}

func searchesAt(n ast.Node) (found []search) {
	switch n := n.(type) {
	case *ast.CallExpr:
		pkg, name := callee(n)
		method, _ := n.Fun.(*ast.SelectorExpr)
		switch {
		case (pkg == "strings" || pkg == "bytes") && textSearch.MatchString(name):
			return []search{{at: n, text: n.Args[0], needle: n.Args[1]}}
		case pkg == "regexp" && patternSearch.MatchString(name):
			return []search{{at: n, text: n.Args[1], needle: n.Args[0]}}
		case method != nil && len(n.Args) > 0 && patternSearch.MatchString(method.Sel.Name):
			return []search{{at: n, text: n.Args[0], needle: method.X}}
		}
	case *ast.BinaryExpr:
		if n.Op == token.EQL || n.Op == token.NEQ {
			return []search{{at: n, text: n.X, needle: n.Y, compares: true}, {at: n, text: n.Y, needle: n.X, compares: true}}
		}
	case *ast.SwitchStmt:
		for _, clause := range n.Body.List {
			for _, value := range clause.(*ast.CaseClause).List {
				if n.Tag != nil {
					found = append(found, search{at: value, text: n.Tag, needle: value, compares: true})
				}
			}
		}
	}
	return found
}

// isSentence reports whether the expression is an error's text or a field with a sentence, or is made from one.
func isSentence(e ast.Expr, variables map[string]bool) bool {
	switch e := e.(type) {
	case *ast.Ident:
		return variables[e.Name]
	case *ast.SelectorExpr:
		return sentenceField.MatchString(e.Sel.Name)
	case *ast.BinaryExpr:
		return e.Op == token.ADD && (isSentence(e.X, variables) || isSentence(e.Y, variables))
	case *ast.CallExpr:
		_, converts := e.Fun.(*ast.ArrayType)
		if pkg, _ := callee(e); len(e.Args) > 0 && (converts || pkg == "strings") {
			return isSentence(e.Args[0], variables)
		}
		return isSentence(e.Fun, nil)
	}
	return false
}

// wording holds the string literals of the product, and its searches.
type wording struct {
	searches []search
	named    map[string]ast.Expr // constants and patterns, as package.name
	written  []string            // the literals that are not themselves searched for
}

func readWording(files []source) *wording {
	w := &wording{named: map[string]ast.Expr{}}
	for _, s := range files {
		pkg, needles, variables := path.Base(s.pkg), map[ast.Node]bool{}, map[string]bool{}
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				variables = map[string]bool{}
			case *ast.AssignStmt:
				for i, value := range n.Rhs {
					if name, ok := n.Lhs[i].(*ast.Ident); ok && isSentence(value, variables) {
						variables[name.Name] = true
					}
				}
			case *ast.ValueSpec:
				for i, value := range n.Values {
					if n.Type == nil { // a typed constant is a value of its type, whatever it spells
						w.named[pkg+"."+n.Names[i].Name] = value
					}
				}
			case *ast.CallExpr:
				if pkg, _ := callee(n); pkg == "regexp" {
					needles[n.Args[0]] = true
				}
			case *ast.BasicLit:
				if !needles[n] {
					w.written = append(w.written, w.literals(pkg, n)...)
				}
			}
			for _, found := range searchesAt(n) {
				found.pkg, found.sentences = pkg, variables
				w.searches = append(w.searches, found)
				ast.Inspect(found.needle, func(n ast.Node) bool { needles[n] = true; return true })
			}
			return true
		})
	}
	return w
}

// literals returns the fixed parts of a string or a pattern.
func (w *wording) literals(pkg string, e ast.Expr) []string {
	switch e := e.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); err == nil && e.Kind == token.STRING {
			return []string{text}
		}
	case *ast.Ident:
		return w.literals(pkg, w.named[pkg+"."+e.Name])
	case *ast.SelectorExpr:
		other, name := selection(e)
		return w.literals(other, w.named[other+"."+name])
	case *ast.BinaryExpr:
		if e.Op == token.ADD {
			return append(w.literals(pkg, e.X), w.literals(pkg, e.Y)...)
		}
	case *ast.CallExpr:
		if _, converts := e.Fun.(*ast.ArrayType); converts {
			return w.literals(pkg, e.Args[0])
		}
		if from, _ := callee(e); from == "regexp" {
			pattern := strings.Join(w.literals(pkg, e.Args[0]), "")
			return strings.FieldsFunc(pattern, func(r rune) bool { return strings.ContainsRune(`^$()[]|\.*+?`, r) })
		}
	}
	return nil
}

func (w *wording) isOurPhrase(text string) bool {
	return phrase.MatchString(text) && slices.ContainsFunc(w.written, func(s string) bool { return strings.Contains(s, text) })
}

// readsOurWords reports whether another wording could change the result. It cannot if a sentence is only laid out at
// its punctuation, or is compared with nothing or with an earlier copy of itself.
func (w *wording) readsOurWords(s search) bool {
	fixed := w.literals(s.pkg, s.needle)
	hasWords, inSentence := slices.ContainsFunc(fixed, letter.MatchString), isSentence(s.text, s.sentences)
	if s.compares {
		return inSentence && (hasWords || sentinelText.MatchString(types.ExprString(s.needle)))
	}
	if _, literal := s.needle.(*ast.BasicLit); literal && !hasWords {
		return false
	}
	return inSentence || isSentence(s.needle, s.sentences) || slices.ContainsFunc(fixed, w.isOurPhrase)
}

var sentinelText = regexp.MustCompile(`\b([eE]rr[A-Z]|problem\.)\w*\.(Error|What)\b`)

func TestNobodySearchesOurSentences(t *testing.T) {
	w := readWording(slices.DeleteFunc(slices.Clone(sources(t)), func(s source) bool { return s.test || strings.HasPrefix(s.pkg, "test/") }))
	used := make([]bool, len(allowedSearches))
	for _, s := range w.searches {
		if !w.readsOurWords(s) {
			continue
		}
		where, code := fileSet.Position(s.at.Pos()), types.ExprString(s.at)
		allowed := strings.HasSuffix(where.Filename, releasedSentences)
		for i, f := range allowedSearches {
			if strings.Contains(where.Filename, f.path) && strings.Contains(code, f.search) {
				allowed, used[i] = true, true
			}
		}
		if !allowed {
			t.Errorf("%s: %s depends on our own wording; pass a value instead (pkg/model/problem)", where, code)
		}
	}
	for i, f := range allowedSearches {
		if !used[i] {
			t.Errorf("%s no longer has the search %q (%s); remove it from allowedSearches", f.path, f.search, f.why)
		}
	}
}

func TestSearchesInSentencesAreFound(t *testing.T) {
	for code, refused := range map[string]bool{
		`_ = strings.Contains(err.Error(), "locked")`:                       true,
		`_ = strings.Contains(answer, ErrLocked.Error())`:                   true,
		`_ = strings.HasPrefix(p.Why, name+":")`:                            true,
		`_ = bytes.Contains([]byte(p.Detail), word)`:                        true,
		`text := strings.ToLower(p.Reason); _ = strings.Index(text, "off")`: true,
		`_ = pattern.MatchString(p.Message)`:                                true,
		`_, _ = regexp.MatchString("^no", p.Advice)`:                        true,
		`_ = regexp.MustCompile("^the disk is (.*)").FindString(s)`:         true,
		`_ = err.Error() == "locked"`:                                       true,
		`_ = p.Why == ErrLocked.Error()`:                                    true,
		`_ = full != p.Headline`:                                            true,
		`switch p.What { case "gone": }`:                                    true,
		`_, _, _ = strings.Cut(s, "disk is")`:                               true,
		`_ = strings.HasSuffix(s, full)`:                                    true,
		`_ = strings.Contains(output, "No space left")`:                     false,
		`_ = strings.ReplaceAll(err.Error(), "\n", "; ")`:                   false,
		`_ = p.Why == "" || p.Why != before.Why`:                            false,
	} {
		file, err := parser.ParseFile(fileSet, "x.go", `package x; const full = "the disk is full"; func f() {`+code+`}`, 0)
		if err != nil {
			t.Fatal(err)
		}
		w := readWording([]source{{pkg: "pkg/x", file: file}})
		if got := slices.ContainsFunc(w.searches, w.readsOurWords); got != refused {
			t.Errorf("%s: refused is %v, want %v", code, got, refused)
		}
	}
}

package powervs

import (
	"bufio"
	"cmp"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"io"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A parameter is one option, as the metadata describes it.
type parameter struct {
	name, kind, standard, text string
	required                   bool
}

// parameters use the same names as fence_ibm_powervs for the options that it also has.
var parameters = []parameter{
	{"action", "string", "reboot", "Fencing action", true},
	{"token", "string", "", "The API key, or @ and the path of a file with it", true},
	{"crn", "string", "", "CRN of the workspace", true},
	{"region", "string", "", "Region of the workspace's endpoint, such as eu-de or us-south", true},
	{"plug", "string", "", "ID of the instance", true},
	{"instance", "string", "", "GUID of the workspace (default: the one in the CRN)", false},
	{"api_type", "string", "private", "Which of IBM's endpoints to use: private or public", false},
	{"proxy", "string", "", "Proxy, as http://HOST:PORT", false},
	{"api_url", "string", "", "Another endpoint of Power Virtual Server; needs iam_url", false},
	{"iam_url", "string", "", "Another endpoint for tokens; needs api_url", false},
	{"ca_file", "string", "", "File with the certificates to trust (default: the system's)", false},
	{"cache_dir", "string", "/var/run/holdfast", "Directory in which the access token is kept between calls", false},
	{"power_timeout", "second", "120", "Seconds to wait for the new state", false},
	{"shell_timeout", "second", "30", "Seconds to wait for one answer", false},
	{"stonith_status_sleep", "second", "2", "Seconds between two looks at the state", false},
	{"delay", "second", "0", "Seconds to wait before switching off", false},
}

var actions = []string{"on", "off", "reboot", "status", "monitor", "list", "metadata", "validate-all"}

func metadata() string {
	var b strings.Builder
	b.WriteString(`<?xml version="1.0" ?>
<resource-agent name="fence_powervs" shortdesc="Fence agent for IBM Power Virtual Server">
<longdesc>Switches an instance off and on through IBM Cloud's API. It reports an instance as off only in the state SHUTOFF, with no task under way.</longdesc>
<parameters>
`)
	for _, p := range parameters {
		required, standard := 0, ""
		if p.required {
			required = 1
		}
		if p.standard != "" {
			standard = ` default="` + p.standard + `"`
		}
		fmt.Fprintf(&b, `	<parameter name="%s" unique="0" required="%d"><content type="%s"%s /><shortdesc lang="en">%s</shortdesc></parameter>`+"\n",
			p.name, required, p.kind, standard, html.EscapeString(p.text))
	}
	b.WriteString("</parameters>\n<actions>")
	for _, a := range actions {
		fmt.Fprintf(&b, `<action name="%s" />`, a)
	}
	return b.String() + "</actions>\n</resource-agent>\n"
}

// givenOptions holds the options as text, by name. Messages never quote a value, because the key may have ended up in
// any of them by mistake.
type givenOptions map[string]string

// readOptions reads name=value lines. The only argument is the action, because every user can read arguments.
func readOptions(args []string, stdin io.Reader) (givenOptions, error) {
	given := givenOptions{}
	for _, p := range parameters {
		given[p.name] = p.standard
	}
	if len(args) == 2 && (args[0] == "-o" || args[0] == "--action") {
		args = args[1:]
	}
	if len(args) > 1 || len(args) == 1 && !slices.Contains(actions, args[0]) {
		return nil, errors.New("give options as name=value lines on standard input; fence_powervs metadata lists them")
	}
	var unknown []string
	if len(args) == 0 || args[0] != "metadata" {
		lines := bufio.NewScanner(stdin)
		for number := 1; lines.Scan(); number++ {
			line := strings.TrimSpace(lines.Text())
			if line == "" || line[0] == '#' {
				continue
			}
			written, value, _ := strings.Cut(line, "=")
			if len(value) >= 2 && value[0] == '"' && value[len(value)-1] == '"' {
				value = value[1 : len(value)-1]
			}
			name := strings.ReplaceAll(written, "-", "_")
			name = cmp.Or(olderNames[name], name)
			switch _, known := given[name]; {
			case known:
				given[name] = value
			case commonOption(name):
			case namedOption.MatchString(line):
				unknown = append(unknown, strconv.Quote(written))
			default:
				unknown = append(unknown, fmt.Sprintf("in line %d", number))
			}
		}
		if err := lines.Err(); err != nil {
			return nil, fmt.Errorf("read the options: %w", err)
		}
	}
	if len(args) == 1 {
		given["action"] = args[0]
	}
	given["action"] = strings.ToLower(given["action"])
	// All actions except metadata reject unknown options, so the cluster's device check fails long before a fencing
	// would.
	if len(unknown) > 0 && given["action"] != "metadata" {
		var valid []string
		for _, p := range parameters {
			valid = append(valid, p.name)
		}
		return nil, fmt.Errorf("unknown option %s; the options are %s", strings.Join(unknown, ", "), strings.Join(valid, ", "))
	}
	return given, nil
}

// namedOption matches a line whose name is safe to quote in a message, because it is too short to be an API key.
var namedOption = regexp.MustCompile(`^[\w-]{1,24} *=`)

// commonOption reports whether the option is one that callers may pass to any agent. Such options have no effect here.
// Pacemaker adds nodename and nodeid only when it has a node to fence, so an agent that refused them would pass
// Pacemaker's check but fail to fence.
func commonOption(name string) bool {
	return slices.Contains(commonOptions, name) || strings.HasPrefix(name, "pcmk_") || strings.HasPrefix(name, "CRM_meta_")
}

// commonOptions lists Pacemaker's options, followed by those that the fence-agents library adds to each of its agents.
var commonOptions = strings.Fields(`nodename nodeid crm_feature_set
	agent debug debug_file disable_timeout help login_timeout plug_separator power_wait quiet retry_on separator verbose
	verbose_level version`)

var olderNames = map[string]string{"port": "plug", "option": "action"}

// options are those of one call, checked.
type options struct {
	action, key, crn, workspace, plug string
	apiURL, iamURL, cacheDir          string
	proxy                             *url.URL
	roots                             *x509.CertPool // nil for the system's roots

	powerTimeout, answerTimeout, poll, delay time.Duration
}

const guidPattern = `[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}`

var (
	guid         = regexp.MustCompile(`^` + guidPattern + `$`)
	workspaceCRN = regexp.MustCompile(`^crn:v1:\w+:\w+:power-iaas:[\w-]+:a/\w+:(` + guidPattern + `)::$`)
	regionName   = regexp.MustCompile(`^[a-z][a-z0-9-]*$`)
)

func (g givenOptions) check() (*options, error) {
	o := &options{action: g["action"], crn: g["crn"], plug: g["plug"], cacheDir: g["cache_dir"]}
	inCRN := workspaceCRN.FindStringSubmatch(o.crn)
	switch {
	case !slices.Contains(actions, o.action):
		return nil, errors.New("action must be one of " + strings.Join(actions, ", "))
	case inCRN == nil:
		return nil, errors.New("crn must be the CRN of the workspace: crn:v1:bluemix:public:power-iaas:ZONE:a/ACCOUNT:GUID followed by two colons")
	case g["instance"] != "" && !strings.EqualFold(g["instance"], inCRN[1]):
		return nil, errors.New("instance is not the GUID in crn; leave it out")
	case o.action != "list" && o.action != "monitor" && !guid.MatchString(o.plug):
		// A name can be reassigned to another instance, whose state would then be mistaken for the node's.
		return nil, errors.New("plug must be the ID of the instance, not its name; the action list shows the IDs")
	}
	o.workspace = inCRN[1]
	for _, step := range []func(*options) error{g.checkEndpoints, g.checkTimes, g.readKey, g.readRoots} {
		if err := step(o); err != nil {
			return nil, err
		}
	}
	return o, nil
}

func (g givenOptions) checkEndpoints(o *options) error {
	prefix, known := map[string]string{"private": "https://private.", "public": "https://"}[g["api_type"]]
	switch {
	case !known:
		return errors.New("api_type must be private or public")
	case !regionName.MatchString(g["region"]):
		return errors.New("region must be the name of a region, such as eu-de")
	}
	o.apiURL, o.iamURL = prefix+g["region"]+".power-iaas.cloud.ibm.com", prefix+"iam.cloud.ibm.com"
	if g["api_url"] != "" || g["iam_url"] != "" {
		o.apiURL, o.iamURL = strings.TrimSuffix(g["api_url"], "/"), strings.TrimSuffix(g["iam_url"], "/")
		for _, text := range []string{o.apiURL, o.iamURL} {
			if u, err := url.Parse(text); err != nil || u.Host == "" || text != "https://"+u.Host {
				return errors.New("api_url and iam_url go together, each as https://HOST or https://HOST:PORT")
			}
		}
	}
	if g["proxy"] == "" {
		return nil
	}
	var err error
	if o.proxy, err = url.Parse(g["proxy"]); err != nil || o.proxy.Host == "" || !slices.Contains([]string{"http", "https"}, o.proxy.Scheme) {
		return errors.New("proxy must look like http://HOST:PORT")
	}
	return nil
}

func (g givenOptions) checkTimes(o *options) error {
	for name, d := range map[string]*time.Duration{"power_timeout": &o.powerTimeout, "shell_timeout": &o.answerTimeout,
		"stonith_status_sleep": &o.poll, "delay": &o.delay} {
		seconds, err := strconv.ParseFloat(g[name], 64)
		if err != nil || !(seconds <= 3600 && (seconds > 0 || seconds == 0 && name == "delay")) {
			return errors.New(name + " must be a number of seconds above 0, at most 3600")
		}
		*d = time.Duration(seconds * float64(time.Second))
	}
	return nil
}

// readKey accepts the key itself or a file. The file holds either just the key or the JSON that IBM Cloud offers for
// download.
func (g givenOptions) readKey(o *options) error {
	o.key = g["token"]
	if path, inFile := strings.CutPrefix(o.key, "@"); inFile {
		text, err := readPrivate(path)
		if err != nil {
			return fmt.Errorf("the file that token names cannot be used: %w", err)
		}
		o.key = strings.TrimSpace(string(text))
		if strings.HasPrefix(o.key, "{") {
			var download struct {
				Key string `json:"apikey"`
			}
			_ = json.Unmarshal(text, &download) // an error might quote the key; it shows up as a missing key
			o.key = download.Key
		}
	}
	if o.key == "" || strings.ContainsAny(o.key, " \t\r\n") {
		return errors.New("token must be an API key, or @ and the path of a file with one")
	}
	return nil
}

func (g givenOptions) readRoots(o *options) error {
	if g["ca_file"] == "" {
		return nil
	}
	text, err := os.ReadFile(g["ca_file"])
	if err != nil {
		return fmt.Errorf("ca_file cannot be read: %w", errors.Unwrap(err))
	}
	if o.roots = x509.NewCertPool(); !o.roots.AppendCertsFromPEM(text) {
		return errors.New("ca_file has no certificate in PEM form")
	}
	return nil
}

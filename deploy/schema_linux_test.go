package deploy

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// validate prints the first objection to each file, or nothing. As in editors, a date stays text.
const validate = `
import json, sys, jsonschema, yaml
yaml.SafeLoader.add_constructor("tag:yaml.org,2002:timestamp", yaml.SafeLoader.construct_scalar)
schema = json.load(open(sys.argv[1]))
jsonschema.Draft7Validator.check_schema(schema)
for name in sys.argv[2:]:
    error = jsonschema.exceptions.best_match(jsonschema.Draft7Validator(schema).iter_errors(yaml.safe_load(open(name))))
    print(f"{list(error.absolute_path)}: {error.message}"[:200] if error else "")
`

func TestSchemaAgreesWithTheDecoder(t *testing.T) {
	const python = "/usr/bin/python3"
	if exec.Command(python, "-c", "import jsonschema, yaml").Run() != nil {
		t.Skip("python3-jsonschema or python3-yaml is not installed")
	}
	texts := []string{
		"name: c\nnodes: [a, {name: b, capacity: '10', start_on_boot: Disabled}]\nnetworks:\n",
		"name: c\nnodes: [a]\nresource_groups: [{name: g, nodes: [a], failback: nfb}]\nsettings: {tolerance: 9, profile: Default}\n",
		"name: c\n", "name: c\nnodes: [a]\nnode: b\n", "name: c\nnodes: [{name: a, capacity: many}]\n", "name: c\nnodes: a\n",
		"name: c\nnodes: [{name: a, witness: maybe}]\n", "name: c\nnodes: [a]\nresource_groups: [{nodes: [a]}]\n",
	}
	own := len(texts)
	for _, pattern := range []string{"examples/*.yaml", "ansible/examples/*.yaml", "../docs/*/*.md", "../test/*/testdata/*/*.yaml"} {
		files, _ := filepath.Glob(pattern)
		for _, file := range files {
			for _, text := range regexp.MustCompile("```(yaml)?").Split(read(t, file), -1) {
				if d, err := config.DecodeCluster(file, []byte(text)); err == nil {
					exported, _ := config.EncodeCluster(d)
					texts = append(texts, text, string(exported))
				}
			}
		}
	}
	if len(texts) < own+10 {
		t.Fatalf("only %d cluster files were found", (len(texts)-own)/2)
	}
	args, dir := []string{"-c", validate, "../docs/reference/cluster.schema.json"}, t.TempDir()
	for i, text := range texts {
		args = append(args, filepath.Join(dir, strconv.Itoa(i)))
		write(t, args[len(args)-1], text, 0o600)
	}
	var out bytes.Buffer
	cmd := exec.CommandContext(t.Context(), python, args...)
	cmd.Stdout, cmd.Stderr = &out, os.Stderr
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
	for i, objection := range strings.Split(out.String(), "\n")[:len(texts)] {
		if _, err := config.DecodeCluster("file", []byte(texts[i])); (err == nil) != (objection == "") {
			t.Errorf("the decoder says %v, the schema %q, of:\n%s", err, objection, texts[i])
		}
	}
}

package discover

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Units are read from their files, because systemctl shows descriptions only of loaded units, and nothing of templates.

// services lists the service units without their aliases, and the instances of templates that other units want.
func (m Machine) services() []string {
	found := map[string]bool{}
	for _, dir := range m.UnitDirs {
		for _, pattern := range []string{"*.service", "*.wants/*@?*.service"} {
			files, _ := filepath.Glob(filepath.Join(dir, pattern)) // the pattern is valid
			for _, path := range files {
				if unit := filepath.Base(path); m.unitFile(unit) != "" && m.realName(unit) == unit {
					found[unit] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// splitInstance turns db@a.service into db@.service and a. Any other unit is its own template.
func splitInstance(unit string) (template, instance string) {
	prefix, rest, ok := strings.Cut(unit, "@")
	if !ok {
		return unit, ""
	}
	return prefix + "@" + filepath.Ext(unit), strings.TrimSuffix(rest, filepath.Ext(unit))
}

// unitFile returns the unit's file with links resolved, or "" if there is none.
func (m Machine) unitFile(unit string) string {
	template, _ := splitInstance(unit)
	for _, name := range []string{unit, template} {
		for _, dir := range m.UnitDirs {
			if path, err := filepath.EvalSymlinks(filepath.Join(dir, name)); err == nil {
				return path
			}
		}
	}
	return ""
}

// realName resolves an alias.
func (m Machine) realName(unit string) string {
	name := filepath.Base(m.unitFile(unit))
	if filepath.Ext(name) != filepath.Ext(unit) || strings.Contains(unit, "@") || strings.Contains(name, "@") {
		return unit
	}
	return name
}

// unitSettings reads a unit's file and its drop-ins. If a key is repeated, the last value wins.
func (m Machine) unitSettings(unit string) (map[string]string, error) {
	template, instance := splitInstance(unit)
	dropIns := map[string]string{}
	for _, name := range []string{unit, template} {
		for _, dir := range m.UnitDirs {
			entries, _ := os.ReadDir(filepath.Join(dir, name+".d")) // few units have drop-ins
			for _, e := range entries {
				if strings.HasSuffix(e.Name(), ".conf") && dropIns[e.Name()] == "" {
					dropIns[e.Name()] = filepath.Join(dir, name+".d", e.Name())
				}
			}
		}
	}
	files := []string{m.unitFile(unit)}
	for _, name := range slices.Sorted(maps.Keys(dropIns)) {
		files = append(files, dropIns[name])
	}
	settings := map[string]string{}
	instance = cmp.Or(instance, "INSTANCE")
	specifiers := strings.NewReplacer("%i", instance, "%I", instance, "%%", "%")
	for _, path := range files {
		text, err := os.ReadFile(path)
		if err != nil {
			return settings, err
		}
		for line := range strings.Lines(string(text)) {
			key, value, _ := strings.Cut(line, "=")
			key, value = strings.TrimSpace(key), specifiers.Replace(strings.TrimSpace(value))
			settings[key] = value
			if key == "TimeoutSec" {
				settings["TimeoutStartSec"], settings["TimeoutStopSec"] = value, value
			}
		}
	}
	return settings, nil
}

func (m Machine) describeUnit(d *Description, unit string) {
	if info, err := os.Stat(m.unitFile(unit)); err == nil && info.Size() == 0 {
		d.refuse("the unit is masked; to use it, run on each node: systemctl unmask " + unit)
		return
	}
	unit = m.realName(unit)
	d.Agent = "systemd:" + strings.TrimSuffix(unit, ".service")
	if strings.HasSuffix(d.Agent, "@") {
		d.Notes = append(d.Notes, "this is a template; put the name of an instance after the @")
	}
	d.Example = groupExample(unitAgent(unit), nil)
	settings, err := m.unitSettings(unit)
	if err != nil {
		d.Notes = append(d.Notes, "its settings are unknown: "+err.Error())
	}
	d.Summary = settings["Description"]
	d.Details = "A unit has no parameters. Holdfast takes its time limits from systemd:"
	for _, key := range []string{"TimeoutStartSec", "TimeoutStopSec"} {
		d.Details += " " + key + "=" + cmp.Or(settings[key], "(default)")
	}
	isSet := func(key string) bool { return slices.Contains([]string{"1", "yes", "true", "on"}, settings[key]) }
	switch {
	case isSet("RefuseManualStart") || isSet("RefuseManualStop"):
		d.refuse("systemd does not let anybody start or stop this unit by a command")
	case settings["Type"] != "oneshot":
	case !isSet("RemainAfterExit"):
		d.refuse("the unit runs once and is then inactive, which Holdfast takes for a failure")
	default:
		if filepath.Base(settings["ExecStart"]) == "true" {
			if parts := m.partsOf(unit); len(parts) > 0 {
				d.refuse("the unit only groups others and stays active when they fail; use " + strings.Join(parts, " or "))
				return
			}
		}
		d.Notes = append(d.Notes, "the unit stays active without a process, so add MONITOR= to notice a failure")
	}
}

// partsOf lists the agents that are started and stopped with a unit.
func (m Machine) partsOf(unit string) []string {
	var out []string
	for _, other := range m.services() {
		if settings, _ := m.unitSettings(other); slices.Contains(strings.Fields(settings["PartOf"]), unit) {
			out = append(out, unitAgent(other))
		}
	}
	return out
}

// unitAgent returns the AGENT= value for a unit.
func unitAgent(unit string) string {
	return "systemd:" + strings.TrimSuffix(strings.Replace(unit, "@.", "@INSTANCE.", 1), ".service")
}

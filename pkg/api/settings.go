package api

import "net/http"

// PathSettings is the path of CallSettings.
const PathSettings = "/v1/settings"

// CallSettings reads the settings of a group and its resources.
var CallSettings = declare[SettingsQuery, Settings](Call{Method: http.MethodGet, Path: PathSettings, Role: RoleView,
	Summary: "The attributes of a resource group and of its resources",
	Notes:   "Secrets and the arguments of scripts are hidden from every role."})

// A SettingsQuery asks for the settings of a group.
type SettingsQuery struct {
	Group string `query:"group,required"` // the resource group
}

// Settings are those of a group in the active definition.
type Settings struct {
	Objects []ObjectSettings `json:"objects"` // the group itself, then its resources and their monitors
}

// ObjectSettings are the attributes of one object that have a value.
type ObjectSettings struct {
	Class      string    `json:"class"` // in the words of clmgr
	Name       string    `json:"name"`
	Attributes []Setting `json:"attributes"`
}

// A Setting is one attribute, as clmgr query shows it.
type Setting struct {
	Name    string `json:"name"`
	Value   string `json:"value"`
	Default bool   `json:"default,omitempty"` // the value is the default
}

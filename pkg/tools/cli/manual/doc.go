// Package manual makes manual pages, reference pages, completion and forms for menus from the tables that the parser uses.
package manual

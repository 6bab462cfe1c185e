// Package grammar has the tables of actions, classes and attributes. It finds what a command line means, refuses what it cannot mean, and
// shows the help.
package grammar

package apiserver

import _ "embed" // the description

// description is made from the routes and from the types of package api by a test, which also holds the routes' real
// requests and answers to it.
//
//go:embed openapi.json
var description []byte

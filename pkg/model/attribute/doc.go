// Package attribute is the grammar of clmgr: the classes of objects, their attributes in PowerHA's words, and what add, modify,
// query and delete do with them in a definition.
//
// The table of classes and attributes is made here once. The parser of clmgr, its help, its completion, its queries and its manual
// pages are all made from it, so that none of them can know an attribute that another does not. The package holds values and
// arithmetic only, as package cluster does.
package attribute

// Package clutils has the commands of PowerHA by their own names, such as clRGinfo, cldump, cltopinfo and lssrc. Scripts read their output, so it
// does not change.
package clutils

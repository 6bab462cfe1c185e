// Package catalog describes images and the stores that hold them: names, records, and what a restore is asked to do.
//
// It reads and writes no store, and imports no library for compression, encryption or SFTP. So the daemon uses this
// package, and leaves package archive to clworker.
package catalog

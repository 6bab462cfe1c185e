// Package mountopts asks the Linux kernel whether a type of file system takes the given mount options, without
// mounting anything or touching a device.
package mountopts

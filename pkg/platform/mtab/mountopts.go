package mtab

// The code in mountopts*.go asks the Linux kernel whether a type of file system takes the given mount options, without
// mounting anything or touching a device.

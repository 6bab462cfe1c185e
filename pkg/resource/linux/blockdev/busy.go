package blockdev

// The code in busy*.go finds what keeps a mount busy on Linux: processes, loop devices and swap files.

package main

import systemd "github.com/coreos/go-systemd/v22/daemon"

// tellReady ends the start of the daemon's unit, if it has one.
func tellReady() { _, _ = systemd.SdNotify(false, systemd.SdNotifyReady) }

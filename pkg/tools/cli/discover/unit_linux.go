package discover

// unitDirs is systemd's search path for system units; see systemd.unit(5).
var unitDirs = []string{"/run/systemd/generator.early", "/etc/systemd/system", "/run/systemd/system",
	"/run/systemd/generator", "/usr/local/lib/systemd/system", "/lib/systemd/system", "/usr/lib/systemd/system",
	"/run/systemd/generator.late"}

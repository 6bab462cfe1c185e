package backup

import (
	"errors"
	"strings"
)

// A Store defines where the images of jobs are kept: in a Directory, on Nodes, or on a server with a URL.
type Store struct {
	Name string `json:"name"`
	// Directory is an absolute path, the same on all nodes. Without Nodes, the same file system is mounted there everywhere.
	Directory string   `json:"directory,omitempty"`
	Nodes     []string `json:"nodes,omitempty"`    // keep each other's images, in Directory on a local disk
	URL       string   `json:"url,omitempty"`      // sftp://USER@HOST:PORT/PATH or nfs://HOST/PATH
	KeyFile   string   `json:"key_file,omitempty"` // SSH private key on each node; default is root's key
}

// Where returns the directory or the URL.
func (s *Store) Where() string {
	if s.URL != "" {
		return s.URL
	}
	return s.Directory
}

// Check validates the store in isolation, like Job.Check.
func (s *Store) Check(add func(key, want, format string, args ...any)) {
	if (s.Directory == "") == (s.URL == "") {
		add("directory", "a directory, or a URL such as sftp://backup@server/export/backup", "a store has one of the two")
	}
	if s.Directory != "" && !absolute(s.Directory) {
		add("directory", "an absolute path, for example /backup", "the path %q is not possible", s.Directory)
	}
	if s.URL != "" {
		if err := CheckURL(s.URL); err != nil {
			add("url", "for example sftp://backup@server/export/backup", "%v", err)
		}
	}
	distinct("nodes", s.Nodes, add)
	if len(s.Nodes) > 0 && s.URL != "" {
		add("nodes", "leave out nodes or url", "a store is either on nodes or on a server")
	}
	if len(s.Nodes) == 1 {
		add("nodes", "at least two nodes", "no other node would keep the images of %s", s.Nodes[0])
	}
	if s.KeyFile != "" && (!strings.HasPrefix(s.URL, "sftp:") || !absolute(s.KeyFile)) {
		add("key_file", "an absolute path, and a url with sftp://", "%q is not possible", s.KeyFile)
	}
}

func absolute(path string) bool {
	return strings.HasPrefix(path, "/") && path != "/" && !strings.Contains(path+"/", "/./") && !strings.Contains(path+"/", "/../") && !strings.Contains(path, "//")
}

// CheckURL checks that text is the address of a directory on a server. The error never includes a password.
func CheckURL(text string) error {
	scheme, rest, _ := strings.Cut(text, "://")
	server, path, _ := strings.Cut(rest, "/")
	user, host, named := strings.CutLast(server, "@")
	if !named {
		user, host = "", server
	}
	if scheme == "sftp" && strings.Contains(user, ":") {
		return errors.New("the URL of the store has a password: use a key instead")
	}
	port := strings.Contains(host[strings.LastIndexByte(host, ']')+1:], ":")
	known := scheme == "sftp" || scheme == "nfs" && server == host && !port
	if !known || host == "" || strings.HasPrefix(host, "-") || strings.HasPrefix(user, "-") || strings.ContainsAny(text, " \t\r\n\x00%?#") || !absolute("/"+path) {
		return errors.New("this is not the URL of a store: use sftp://USER@HOST/PATH or nfs://HOST/PATH")
	}
	return nil
}

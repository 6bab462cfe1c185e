package aix

// A command is an emulated AIX command.
type command struct {
	play   func(c *call) int
	flags  string // in getopt syntax; "*" if it has its own grammar
	usage  string
	status int // for a call that it does not understand; 0 means 1
	from   []Belief
}

// Sources that several beliefs cite.
const (
	ibmPage     = "IBM's page on the command, AIX 7.2 and 7.3"
	ibmModules  = "test data of IBM/ansible-power-aix"
	monitoring  = "test data of the openITCOCKPIT agent, which is compared with a real 7.3"
	fromMemory  = "memory"
	liveMount   = "github.com/nodejs/build/issues/4230, a terminal of 7.3"
	mountGuards = "sysaix.com/the-filesystem-is-potentially-mounted-on-another-node, a terminal"
)

// The flags come from IBM's pages. For all commands, the message for a wrong flag is Guessed.
var commands map[string]command

func init() {
	commands = map[string]command{
		// Volume groups. LVM's messages keep their numbers in the C locale (terminal output in
		// github.com/IBM/ansible-power-aix/issues/131).
		"lsvg": {play: lsvg, flags: "Lon:ilMpP", usage: "lsvg [-o] [-n PVname] or lsvg [-L] [-n PVname] [-l|-M|-p|-P] vgname...", from: []Belief{
			{"the layout of a volume group, and what is added when it is enhanced concurrent", ibmModules, Proven},
			{"Active Nodes may have no value, and 0516-010 no command's name", "github.com/IBM/ansible-power-aix/issues/63, a terminal", Proven},
			{"without -L it waits for the lock and says 0516-1201", ibmPage, Likely},
			{"the last lines of the layout are missing in 7.1", fromMemory, Guessed}}},
		"lspv": {play: lspv, flags: "Lln:pMPuv:", usage: "lspv [-L] [-l|-p|-M] [-n PVname] [-v VGid] PVname", from: []Belief{
			{"four columns, the last empty where the volume group is not varied on", "github.com/nodejs/build/issues/4466, a terminal of 7.3", Proven},
			{"-u adds the unique id and a UUID", "the module pv_info of enfence.powerha_aix, which parses them", Likely},
			{"VG IDENTIFIER has no colon, and what is not known is ???????", ibmModules, Proven}}},
		"varyonvg": {play: varyonvg, flags: "APObcdfk:M:noprsut", usage: "varyonvg [-b] [-c] [-d] [-f] [-k loc|rem] [-M ltg] [-n] [-o] [-O] [-p] [-r] [-s] [-t] [-u] vgname", from: []Belief{
			{"0516-052 and a list of the disks when some are missing; -f goes on without them", ibmPage, Likely},
			{"-A and -P make it active or passive in concurrent mode; they are not on IBM's page", "a log of PowerHA's", Likely},
			{"the disks name the node that has it varied on, also after its crash, and another node needs -O", "the flag: " + ibmPage + "; its meaning and 0516-1972: " + fromMemory, Likely}}},
		"varyoffvg": {play: varyoffvg, flags: "s", usage: "varyoffvg [-s] vgname", from: []Belief{{"0516-012 while a logical volume is open", fromMemory, Likely}}},
		"importvg": {play: importvg, flags: "V:y:fcxL:nFRIO", usage: "importvg [-V MajorNumber] [-y VGname] [-f] [-c] [-x] | [-L VGname] [-n] [-F] [-R] [-I] PVname | PVid", from: []Belief{
			{"quorum and automatic varyon get their defaults; the volume group is varied on; entries of /etc/filesystems are made", ibmPage, Proven},
			{"-L learns what has changed in one that is not varied on", ibmPage, Likely},
			{"-L keeps the entry of a mount point that another node has renamed", "a heading of PowerHA's troubleshooting guide", Guessed}}},
		"exportvg": {play: exportvg, usage: "exportvg vgname", from: []Belief{{"the entries of /etc/filesystems go with it", ibmPage, Proven}}},
		"chvg":     {play: chvg, flags: "s:h:a:clCL:Q:ur:x:St:BGPvgbIMONj", usage: "chvg [-s y|n] [-a y|n] [-Q y|n] [-u] [-C] vgname", from: []Belief{{"-u removes the lock, whoever has it", ibmPage, Proven}}},
		"mkvg": {play: mkvg, flags: "aBt:Sv:P:CGfiIcX:L:ns:V:y:M:p:O:N:r:e:k:", usage: "mkvg [-S] [-f] [-n] [-s size] [-V majornumber] [-y volumegroup] physicalvolume...", from: []Belief{
			{"without -f it refuses disks of another volume group; it varies the new one on; -n: not at boot", ibmPage, Proven},
			{"on 7.3 it makes a scalable volume group that allows encryption, and only there it has -a", ibmPage, Proven},
			{"-a asks for the original format", fromMemory, Likely}}},
		"extendvg": {play: extendvg, flags: "fp:", usage: "extendvg [-f] [-p mirrorpool] volumegroup physicalvolume...", from: []Belief{{"without -f it refuses disks of another volume group", ibmPage, Proven}}},
		"reducevg": {play: reducevg, flags: "df", usage: "reducevg [-d] [-f] volumegroup physicalvolume...", from: []Belief{
			{"it refuses a disk with a logical volume, but for -d; the volume group ends with its last disk", ibmPage, Proven}}},
		"lqueryvg": {play: lqueryvg, flags: "p:g:ATvtcNsFnPLaDXr", usage: "lqueryvg [-g VGid | -p PVname] [-NsFncDaLPAvTXr]", from: []Belief{{"-T prints the timestamp of the disk's copy", fromMemory, Likely}}},
		"getlvcb": {play: getlvcb, flags: "AT", usage: "getlvcb -AT LVname", from: []Belief{{"-AT prints lines of key = value", "a resource of InSpec that parses them", Likely},
			{"label is the mount point", fromMemory, Likely}}},
		"getlvodm": {play: getlvodm, flags: "a:b:c:d:e:F:g:h:j:k:l:m:p:r:s:t:T:u:v:w:y:L:G:C", usage: "getlvodm [-T VGid] [-v VGname] [-j PVname]", from: []Belief{{"-T prints the timestamp in the ODM", fromMemory, Likely}}},
		"devrsrv": {play: devrsrv, flags: "c:l:s:k:r:t:fed", usage: "devrsrv -c query | release | prin -s sa | prout -s sa -r rkey -k sa_key -t prtype | -f -l devicename", from: []Belief{{"the layout of -c query; -f breaks the reserve of another host", "IBM's page, and a terminal on ahix.fr", Proven},
			{"a persistent reservation shows as PR EXCLUSIVE or PR SHARED, keeps other hosts from reading, and ends at varyoffvg", "assumed", Guessed}}},
		"lsattr":     {play: lsattr, flags: "El:a:DFHRO", usage: "lsattr {-E | -D} -l Name [-a Attribute]...", status: 2, from: []Belief{{"name, value, description and True in one line", "test data of Chef's ohai", Proven}}},
		"lsdev":      {play: lsdev, flags: "Cc:l:p:F:s:S:t:Hr:Px", usage: "lsdev [-C] [-c Class] [-l Name] [-p Parent] [-F Format]", status: 2, from: []Belief{{"-p VG lists the logical volumes, also while it is not varied on", fromMemory, Likely}}},
		"lspath":     {play: lspath, flags: "F:l:p:s:w:HAEDt", usage: "lspath [-F Format] [-l Name]", status: 2, from: []Belief{{"Enabled, Failed, Missing", monitoring, Proven}}},
		"lvlstmajor": {play: lvlstmajor, usage: "lvlstmajor", from: []Belief{{"ranges of free numbers", fromMemory, Likely}}},

		// File systems. In the C locale, mount and its relatives print no message numbers and use different wording
		// (IBM's pages on dspmsg and dspcat, LC__FASTMSG).
		"mount": {play: mount, flags: "afprn:v:o:t:", usage: "mount [-fr] [-v vfs] [-n node] [-o options] [[device] directory]", from: []Belief{
			{"busy, replayed and dirty ones in the C locale", liveMount, Proven},
			{"the mount guard's words, and that noguard overrides it, says so and succeeds", mountGuards, Proven},
			{"the guard is looked at before the log is replayed", "else it would protect nothing", Guessed},
			{"a line of the table may end before the options", "github.com/IBM/ansible-power-aix/issues/588, a terminal of 7.3", Proven}}},
		"umount": {play: umount, flags: "fsn:t:", usage: "umount [-fs] {-a|all|allr|device|directory}", from: []Belief{
			{"0506-349 in a language, none in C", "ibm.com/support/pages/node/670501; by analogy with mount", Likely},
			{"-f unmounts a remote directory even if it is in use", ibmPage, Likely}}},
		"fsck": {play: fsck, flags: "npyfd:i:o:t:V:", usage: "fsck [-fpn|y] [-o options] filesystem", status: 8, from: []Belief{
			{"-f leaves out what looks as if it had been unmounted in order; -p repairs small things", ibmPage, Proven},
			{"it does not clear the mount guard", "nothing published says that it does", Guessed},
			{"what it prints", liveMount, Proven}}},
		"logredo": {play: logredo, flags: "n", usage: "logredo [-n] filename", from: []Belief{{"it replays the log, and nothing else", ibmPage, Proven}}},
		"fuser": {play: fuser, flags: "cdfkK:uxV", usage: "fuser [-c | -d | -f] [-k | -K signal] [-u] [-x] [-V] file...", status: 2, from: []Belief{
			{"numbers on standard output, all else on standard error", ibmPage, Proven},
			{"with -c it means the file system in which the file is, be it mounted there or around it", ibmPage, Proven}}},
		"lsfs": {play: lsfs, flags: "qclav:u:", usage: "lsfs [-q] [-c | -l] [-a | -v vfs | -u group | filesystem...]", from: []Belief{
			{"the colon form, and a second line in brackets with -q", ibmModules, Proven},
			{"it fails when one device is gone, and lists the others", "a report on an exporter for AIX", Likely}}},
		"chfs": {play: chfs, flags: "n:m:u:A:p:t:a:d:", usage: "chfs [-m NewMountpoint] [-A {yes|no}] [-p {ro|rw}] [-a Attribute=Value] FileSystem", from: []Belief{{"size in blocks of 512 bytes, up to whole partitions", ibmPage, Proven},
			{"-m changes the label too, and all changes need the volume group varied on", fromMemory, Guessed}}},
		"crfs": {play: crfs, flags: "v:g:d:l:m:n:u:A:p:t:a:", usage: "crfs -v Vfs {-g Volumegroup | -d Device} -m Mountpoint [-A {yes|no}] [-p {ro|rw}] [-a Attribute=Value]", from: []Belief{
			{"what it prints", "github.com/ansible/ansible/pull/30810, a terminal", Proven},
			{"the log is a logical volume of its own, which is made if there is none", ibmPage, Proven}}},
		"mklv":     {play: mklv, flags: "a:b:c:d:e:im:L:o:p:r:s:S:t:T:u:v:w:x:y:Y:U:G:P:", usage: "mklv [-y NewLVname] [-t Type] VGname NumberOfLPs [PVname...]", from: []Belief{{"it prints the name; a number with M is a size", ibmPage, Proven}}},
		"rmlv":     {play: rmlv, flags: "fBp:", usage: "rmlv [-f] LogicalVolume...", from: []Belief{{"without -f it asks", ibmPage, Proven}}},
		"rmfs":     {play: rmfs, flags: "ri", usage: "rmfs [-r] [-i] FileSystem", from: []Belief{{"the logical volume goes with the file system", ibmPage, Proven}}},
		"exportfs": {play: exportfs, flags: "aiuvVfFo:", usage: "exportfs [-aiuv] [-o options] [directory]", status: 2, from: []Belief{{"-i leaves /etc/exports alone", ibmPage, Proven}}},
		"df":       {play: df, flags: "PIMitvkmgsT:", usage: "df [-P] [-k|-m|-g] [filesystem...]", from: []Belief{{"the layout", "github.com/IBM/ansible-power-aix/issues/88, a terminal of 7.2", Proven}}},

		// Networks.
		"ifconfig": {play: ifconfig, flags: "*", from: []Belief{{"the layout, netmasks in hexadecimal", "test data of Chef's ohai", Proven}, {"the first address is the source", "a report on NIM and PowerHA", Likely}}},
		"netstat": {play: netstat, flags: "nidrsaf:I:mvoDcP", usage: "netstat [-inr] [-f family]", from: []Belief{{"the layout, an asterisk behind interfaces that are down", "test data of Facter", Proven},
			{"connections with the port behind a dot", "ibm.com/support, isg3T1019570 on rmsock", Proven}}},
		"entstat": {play: entstat, flags: "drt", usage: "entstat [-drt] Device_Name", from: []Belief{{"the layout of a virtual adapter", monitoring, Proven}, {"Link Status of a physical one", monitoring, Proven},
			{"an EtherChannel shows a section for each adapter", monitoring, Proven},
			{"with poll_uplink=yes, a virtual adapter shows Bridge Status", "robmcnelly.com/an-underutilized-powerha-option", Likely}, //nolint:misspell // an address
			{"without it, the loss of the uplink does not show", "assumed", Guessed}}},
		"arp": {play: arp, flags: "adnt:s:f:", usage: "arp hostname | -a [n] | -d hostname | -s type hostname adapter_address", from: []Belief{{"the layout", fromMemory, Likely}}},
		"ndp": {play: ndp, flags: "adnpi:s:", usage: "ndp hostname | -a [-n] | -d hostname | -s hostname ether_addr", from: []Belief{{"the interface stands before the hardware address", ibmPage, Proven}}},

		// The System Resource Controller keeps its message numbers in the C locale (terminal output in
		// github.com/puppetlabs/puppet/pull/5632).
		"lssrc":    {play: lssrc, flags: "h:s:g:lSap:tTK", from: []Belief{{"group and process may be missing, each by itself", monitoring, Proven}, {"0513-085 and status 1 for one that is not on file", "the same page", Proven}}},
		"startsrc": {play: startsrc, flags: "s:g:a:e:h:", from: []Belief{{"it comes back before the subsystem is ready", "Puppet's provider waits for it", Likely}}},
		"stopsrc":  {play: stopsrc, flags: "s:g:afch:p:", from: []Belief{{"0513-044 was requested to stop; 0513-004 is currently inoperative", "several terminals", Proven}, {"-c ends in SIGKILL", ibmPage, Proven}}},
		"mkssys": {play: mkssys, flags: "s:p:u:a:e:i:o:t:ORQqKI:m:Sn:f:E:G:w:dDF", from: []Belief{{"0513-071; signals need -n and -f", ibmPage, Proven},
			{"-w is also the period of the limit on respawns", "IBM's Files Reference", Proven}, {"the limit is two", fromMemory, Likely}}},
		"chssys": {play: mkssys, flags: "s:p:u:a:e:i:o:t:ORQqKI:m:Sn:f:E:G:w:dDF", from: []Belief{{"0513-077", fromMemory, Likely}}},
		"rmssys": {play: rmssys, flags: "s:", from: []Belief{{"0513-083", fromMemory, Likely}}},
		"mknotify": {play: mknotify, flags: "n:m:", from: []Belief{{"the method gets subsystem and group, has an absolute path, and is not replaced", ibmPage, Proven},
			{"it runs when the subsystem has ended by itself, and is not respawned", fromMemory, Likely}}},
		"rmnotify": {play: rmnotify, flags: "n:", from: []Belief{{"the opposite", fromMemory, Likely}}},

		// The rest of the system.
		"mkitab":    {play: mkitab, usage: "mkitab [-i Identifier] Identifier:RunLevel:Action:Command", flags: "i:", from: []Belief{{"-i puts the entry behind another", ibmPage, Proven}}},
		"chitab":    {play: mkitab, usage: "chitab Identifier:RunLevel:Action:Command", from: []Belief{{"the identifier stays", ibmPage, Proven}}},
		"lsitab":    {play: lsitab, usage: "lsitab {-a | Identifier}", flags: "a", from: []Belief{{"status 1 and nothing else for one that is not there", "Puppet's provider", Proven}}},
		"rmitab":    {play: rmitab, usage: "rmitab Identifier", from: []Belief{{"the entry goes", ibmPage, Proven}}},
		"odmadd":    {play: odmadd, usage: "odmadd [file...]", from: []Belief{{"a stanza of errnotify is added, be there one of that name or not", ibmPage, Proven}}},
		"odmget":    {play: odmget, usage: "odmget [-q criteria] objectclass...", flags: "q:", from: []Belief{{"an empty line, then the stanza", fromMemory, Likely}}},
		"odmshow":   {play: odmshow, usage: "odmshow objectclass", from: []Belief{{"the class as it is declared", ibmPage, Likely}}},
		"odmdelete": {play: odmdelete, usage: "odmdelete -o objectclass [-q criteria]", flags: "o:q:", from: []Belief{{"0518-307 says how many", fromMemory, Likely}}},
		"errlogger": {play: errlogger, flags: "*", from: []Belief{{"OPMSG, at most 1024 bytes", ibmPage, Proven}}},
		"errpt":     {play: errpt, usage: "errpt [-a] [-j id] [-N name] [-s date]", flags: "aAcdgt:j:J:k:K:l:N:s:e:T:F:m:n:P:R:S:i:y:z:D", from: []Belief{{"the short list", monitoring, Proven}}},
		"ps":        {play: ps, flags: "*", from: []Belief{{"columns, zombies without a name", monitoring, Proven}}},
		"oslevel":   {play: oslevel, usage: "oslevel [-s | -r]", flags: "srgqlf:", from: []Belief{{"-s", ibmModules, Proven}}},
		"uname":     {play: uname, usage: "uname [-aFfLlMmnprSsTuvWx]", flags: "aFfLlMmnprSsTuvWx", from: []Belief{{"release before version in -a", "an issue on a terminal of 7.2", Proven}}},
		"lslpp":     {play: lslpp, usage: "lslpp [-Lqc] [fileset...]", flags: "ALclpqfhIiaJdEeuwbS:O:", from: []Belief{{"the colon form", "Puppet's provider", Likely}}},
		"getconf":   {play: getconf, usage: "getconf SystemwideConfiguration | PathConfiguration PathName | DISK_SIZE DeviceName", from: []Belief{{"KERNEL_BITMODE is 64; DISK_SIZE of a device is in megabytes", ibmPage, Proven}}},
	}
}

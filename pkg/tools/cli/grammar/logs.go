package grammar

// Logs are the files of the layout that PowerHA's administrators know, below the log directory.
var Logs = []struct{ Name, Path, Doc string }{
	{"cluster.log", "adm/cluster.log", "one line for each event; look here first"},
	{"clstrmgr.debug", "log/clstrmgr.debug", "the daemon's own log"},
	{"hacmp.out", "log/hacmp.out", "output of the scripts"},
	{"clutils.log", "log/clutils.log", "calls of clmgr"},
	{"clverify.log", "clverify/clverify.log", "verification"},
	{"cspoc.log", "log/cspoc.log", "operations on all nodes"},
	{"cl_testtool.log", "log/cl_testtool.log", "tests of the cluster that were started on this node"},
}

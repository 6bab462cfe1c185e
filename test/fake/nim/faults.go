package nim

// Texts for a Fault. The surrounding format comes from the notes cited in kristijan. The emulator itself chooses which
// command reports a full file system or the file size limit. The wording is that of the C locale.
const (
	unexpected = `0042-001 nim: processing error encountered on "master":
   0042-001 m_mkbosi: processing error encountered on "master":
   0042-175 c_mkbosi: An unexpected result was returned by the
        "/usr/bin/cp" command:

`
	// OldError is a client's err_info. lsnim -l prints it verbatim, so its later lines are not indented.
	OldError = "mount: giving up on:\nnim:/export/nim/lpp\n0042-175 c_installp: An unexpected result was returned by the " +
		"\"/usr/sbin/mount\" command:\nUsage:\nmount [-fipr] [-n Node] [-o Options]"
	ThreeDeep      = unexpected + "mount: 1831-011 access denied for nim:/export/nim\nmount: 1831-008 giving up on:"
	FileSystemFull = unexpected + "cp: /export/nim/bos: No space left on device"
	FileTooLarge   = unexpected + "cp: /export/nim/bos: File too large"
)

package sandbox

var NamespaceOf = namespaceOf

func UseOldKernel() { oldKernel = true }
